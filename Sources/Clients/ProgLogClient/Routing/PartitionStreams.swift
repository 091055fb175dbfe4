import Synchronization

/// Spreads the streams of those who read all partitions of a topic over connections of their own.
///
/// A server takes 256 streams on a connection, and whatever comes after them waits until another one ends. And what a
/// server sends before its reader wants it is kept in memory, for each stream by itself.
final class PartitionStreams: Sendable {
  /// Leaves space for the short calls by which each of them begins.
  private static let streamsOfConnection = 200

  private let state = Mutex((free: [Int](), count: 0))

  /// - Returns: a number that no other stream has.
  func take() -> Int {
    self.state.withLock { state in
      if let number = state.free.popLast() { return number }
      state.count += 1
      return state.count - 1
    }
  }

  func giveBack(_ number: Int) { self.state.withLock { $0.free.append(number) } }

  /// The connections for a stream; 0 are those of all other calls.
  static func group(of number: Int) -> Int { 1 + number / self.streamsOfConnection }

  /// Bytes in flight on each stream of a group: the more streams there are, the less each of them needs.
  static func windowBytes(of group: Int) -> Int { group == 1 ? 256 << 10 : 64 << 10 }
}
