package import LogFormat
package import ReplicatedState

/// A change of the replicated state other than records.
package enum Command: Sendable {
  case topic(TopicChange)
  case group(String, GroupChange)
  /// A request from the producer with this transactional ID.
  case transaction(String, TransactionRequest)
  case version(VersionRaise)
  case limits(StateLimits)
  case append(ConditionalWrite)
  case table(any TableCommand)
  /// Deletes a group, offsets or a transactional ID that nobody has asked to delete.
  case expiry(Deletion)

  package enum Answer: Hashable, Sendable {
    case done
    /// The producer that holds the transactional ID now.
    case producer(ProducerEpoch)
    /// An append was made. With the ends that its partitions had before.
    case appended([PartitionNumber: Offset])
    /// It was not, because its partitions have these ends.
    case unexpectedEnds([PartitionNumber: Offset])
  }

  package enum Failure: Error, Sendable {
    case topic(TopicRefusal)
    case table(any TableRefusal)
    /// A value is out of range; the text says which.
    case invalid(String)
    case version(VersionRaise.Refusal)
    /// As for records: another node leads, the disk is full, and so on.
    case notWritten(ProduceError)
  }
}
