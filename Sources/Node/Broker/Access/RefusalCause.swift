import ReplicaInterface

/// Why a request to write to a topic or read from it was refused, in the few kinds that an operator treats differently.
package enum RefusalCause: String, CaseIterable, Sendable {
  /// No access rule allows it.
  case denied
  /// The client is too far over a limit on its rate.
  case quota
  /// The records are too large or malformed, or do not suit the topic.
  case invalid
  /// The producer was fenced, or its sequence or its transaction does not fit.
  case producer
  /// The cluster lacks disk space or time for the records, or has too many producers.
  case capacity

  /// nil for what only sends the client to another node, or has it try again, and for what is no append.
  init?(_ error: BrokerError) {
    switch error {
    case .notWritten(let error): self.init(error)
    case .valuesOnly, .reservedTopic, .unknownPartition, .batch(.malformed), .batch(.keysMissing): self = .invalid
    case .batch(.overTopicLimit), .batch(.timestampsOutOfRange): self = .invalid
    case .batch(.transactionalIDMissing), .batch(.transactionUnsupported), .batch(.originalDiffers): self = .producer
    case .batch(.transactionalIDDenied): self = .denied
    default: return nil
    }
  }

  init?(_ error: ProduceError) {
    switch error {
    case .recordTooLarge, .batchTooLarge, .invalidBatch, .mirrored: self = .invalid
    case .producerFenced, .sequenceTooOld, .sequenceGap, .transaction: self = .producer
    case .overloaded, .refused, .tooManyProducers, .memoryFull, .groupsFull: self = .capacity
    case .notLeader, .transferring, .leadershipLost, .notReady, .oldVersion, .shuttingDown, .partitionDeleted:
      return nil
    }
  }
}
