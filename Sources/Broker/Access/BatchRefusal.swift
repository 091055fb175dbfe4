package import CommitLog
import ReplicaInterface

/// Why a batch that its producer encoded was not appended, or not acknowledged.
package enum BatchRefusal: Sendable {
  case malformed(TopicBatchError)
  /// The topic is compacted, and the records at these indexes in the batch have no key.
  case keysMissing([Int32])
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
    case .transactionalIDMissing: "a transactional batch needs a transactional ID"
    case .transactionalIDDenied: "a transactional ID needs the right to produce to its name"
    case .transactionUnsupported: "a transaction needs a producer ID, and a topic other than \"\(TopicName.log)\""
    case .originalUnreadable: "the batch that this one repeats cannot be read now"
    case .originalDiffers:
      "the open transaction has other records with this sequence, from an aborted one; abort it too"
    }
  }
}
