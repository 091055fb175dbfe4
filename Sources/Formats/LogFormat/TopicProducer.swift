/// Who made a topic batch and where in its own sequence, so that a retry is told from a new batch.
package struct TopicProducer: Hashable, Sendable {
  package let id: Int64
  package let epoch: Int16
  /// The sequence number of the first record in the batch.
  package let sequence: Int32

  /// None of them may be negative: to Kafka that means no producer. Check what a client sends before.
  package init(id: Int64, epoch: Int16, sequence: Int32) {
    precondition(id >= 0 && epoch >= 0 && sequence >= 0, "producer \(id) has epoch \(epoch) and sequence \(sequence)")
    self.id = id
    self.epoch = epoch
    self.sequence = sequence
  }

  /// The sequence of the batch that follows one of `count` records. After `Int32.max` comes 0.
  package func sequence(after count: UInt32) -> Int32 {
    Int32((Int64(sequence) + Int64(count)) & Int64(Int32.max))
  }

  /// Sequences wrap around, so ahead means by less than half of their range.
  package func isAhead(of other: Int32) -> Bool { 1...Int32.max / 2 ~= (sequence &- other) & .max }
}
