import NIOCore

/// The transactions that have added a group and not yet sent its offsets. A value.
///
/// librdkafka remembers the broker that coordinates a group, even after it has retired that broker: when Metadata no longer lists it, or
/// when the client bootstraps again. `send_offsets_to_transaction` then sends AddOffsetsToTxn, and waits for the retired broker without a
/// timeout. It looks for the coordinator again only when one of its connections opens or closes, so the leader closes one.
///
/// It has at most one entry for each user of an ID in the transaction table, and none for long.
struct AwaitedOffsets {
  /// A sound client needs two round trips. A slower one loses nothing but its idle connection.
  static let timeout = TimeAmount.seconds(1)

  struct Producer: Hashable {
    var transactionalID: String
    /// One user's requests never end the wait for another's.
    var user: String?
  }

  private var waits: [Producer: (connection: Int, end: NIODeadline)] = [:]

  mutating func expect(from producer: Producer, on connection: Int, at now: NIODeadline) {
    waits[producer] = (connection, now + Self.timeout)
  }

  mutating func arrived(from producer: Producer) { waits[producer] = nil }

  /// The connections to close, each once, and the oldest first.
  mutating func takeOverdue(at now: NIODeadline) -> [Int] {
    let overdue = waits.filter { $0.value.end <= now }
    for producer in overdue.keys { waits[producer] = nil }
    return Set(overdue.values.map(\.connection)).sorted()
  }
}
