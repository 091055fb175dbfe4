import NIOCore

/// Delays answers with metadata for a moment after a change of leader, to keep librdkafka out of a race.
///
/// When a follower fences a fetch, librdkafka begins to move the partition back to the old leader, and asks for metadata. If the answer
/// arrives before that move is done and names this follower as the leader, the partition stays with the old leader until it returns.
struct MetadataDelay {
  /// The move takes librdkafka about 3 ms on a busy machine.
  static let delay = TimeAmount.milliseconds(30)
  /// A consumer is fenced at its next fetch, so all have been by then.
  static let period = TimeAmount.seconds(5)

  private var term: Int32?
  private var end = NIODeadline.distantPast

  /// Notes the newest term that this node knows of.
  mutating func observe(term: Int32, at now: NIODeadline) {
    if let known = self.term, known != term { end = now + Self.period }
    self.term = term
  }

  func applies(at now: NIODeadline) -> Bool { now < end }
}
