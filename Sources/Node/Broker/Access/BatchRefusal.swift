package import LogFormat
import ReplicaInterface
import ReplicatedState

/// Why a batch of records was not appended, or not acknowledged.
package enum BatchRefusal: Sendable {
  case malformed(TopicBatchError)
  /// The topic is compacted, and the records at these indexes in the batch have no key.
  case keysMissing([Int32])
  /// It is larger than the topic's `max.message.bytes`.
  case overTopicLimit(bytes: Int, maximum: Int)
  /// The records at these indexes in the batch are too far from the leader's clock. Times are in milliseconds.
  case timestampsOutOfRange([Int32], first: Int64, allowed: ClosedRange<Int64>)
  /// The records at these indexes in the batch do not fit the schemas of their topic.
  case schemaViolations([Int32], reason: String)
  case transactionalIDMissing
  case transactionalIDDenied
  /// The batch has no producer, or its partition has no transactions.
  case transactionUnsupported
  /// It has the sequence of a stored batch, which cannot be read now.
  case originalUnreadable
  /// It has the sequence of a stored batch with other records.
  case originalDiffers
}

extension BatchRefusal: CustomStringConvertible {
  package var description: String {
    switch self {
    case .malformed(let error): error.description
    case .keysMissing: ProduceError.keysMissing.description
    case .overTopicLimit(let bytes, let maximum):
      "\(bytes) bytes, with the header of their batch, are more than the topic's max.message.bytes of \(maximum): "
        + "send less, or raise that setting"
    case .timestampsOutOfRange(_, let time, let allowed):
      (time < allowed.lowerBound
        ? "timestamp \(time) is before \(allowed.lowerBound), the earliest that the topic's message.timestamp.before.max.ms"
        : "timestamp \(time) is after \(allowed.upperBound), the latest that the topic's message.timestamp.after.max.ms")
        + " allows now: check the producer's clock, or raise that setting"
    case .schemaViolations(_, let reason): reason
    case .transactionalIDMissing: "a transactional batch needs a transactional ID"
    case .transactionalIDDenied: "a transactional ID needs the right to produce to its name"
    case .transactionUnsupported: "a transaction needs a producer ID, and a topic other than \"\(TopicName.log)\""
    case .originalUnreadable: "the batch that this one repeats cannot be read now"
    case .originalDiffers:
      "the open transaction has other records with this sequence, from an aborted one; abort it too"
    }
  }
}
