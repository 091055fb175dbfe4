/// The size limit of a Fetch response, even if the client accepts more: it stays in memory until the client has read it.
enum FetchSize {
  static let usualBytes = 4 << 20
  /// This bounds what one client that does not read can hold, however many partitions it names.
  private static let largestBytes = 16 << 20
  /// Each partition costs a request about as much time as a quarter of this, whether the response has room for it or not.
  private static let bytesPerPartition = 16 << 10
  /// A larger response takes at most an eighth of the memory that a single user could still get.
  private static let spareShare = 8

  static func limit(forPartitions count: Int, spareBytes: @autoclosure () -> Int) -> Int {
    let wanted = min(count * bytesPerPartition, largestBytes)
    return wanted > usualBytes ? max(usualBytes, min(wanted, spareBytes() / spareShare)) : usualBytes
  }
}
