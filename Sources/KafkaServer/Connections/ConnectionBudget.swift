/// Bounds what all connections together hold in memory: requests that are not whole or not answered, and answers that are not taken. A value.
///
/// When that is too much, the connection goes that has made no progress for longest. So clients that stall cannot crowd out those that work.
struct ConnectionBudget {
  /// What a connection holds without being counted: an idle consumer's request is smaller.
  static let freeBytes = 8 << 10

  private let maximumBytes: Int
  private var holders: [Int: (bytes: Int, since: Int)] = [:]
  private var bytes = 0
  /// Counts calls, which is all the order that is needed.
  private var clock = 0

  init(maximumBytes: Int) { self.maximumBytes = maximumBytes }

  /// - Returns: the connections to close, which are no longer counted.
  mutating func note(_ connection: Int, holds held: Int, madeProgress: Bool) -> [Int] {
    clock += 1
    let before = holders.removeValue(forKey: connection)
    bytes -= before?.bytes ?? 0
    guard held > Self.freeBytes else { return [] }
    holders[connection] = (held, madeProgress ? clock : before?.since ?? clock)
    bytes += held
    var closed: [Int] = []
    while bytes > maximumBytes, let (stalled, holder) = holders.min(by: { $0.value.since < $1.value.since }) {
      holders[stalled] = nil
      bytes -= holder.bytes
      closed.append(stalled)
    }
    return closed
  }
}
