import Broker
import CommitLog
import KafkaProtocol
import LogFormat
import RecordCompression
import ReplicaInterface
import ReplicatedState

/// Why something was not done, as Kafka's clients are told: they act by the code, and show the sentence where the version has a field for it.
struct KafkaFailure: Error, Hashable {
  var code: KafkaErrorCode
  var message: String
  /// Indexes in its batch of the records that are to blame: the first thousand, for there may be millions.
  var records: [Int32]

  init(_ code: KafkaErrorCode, _ message: String, records: [Int32] = []) {
    self.records = Array(records.prefix(1000))
    self.code = code
    self.message = message
  }
}

extension ExplainedResult {
  mutating func refuse(_ failure: KafkaFailure) { (error, message) = (failure.code, failure.message) }
}

extension KafkaFailure {
  init(_ error: BrokerError) {
    let records: [Int32] =
      switch error {
      case .batch(.keysMissing(let indexes)), .batch(.schemaViolations(let indexes, _)),
        .batch(.timestampsOutOfRange(let indexes, _, _)):
        indexes
      default: []
      }
    self.init(KafkaErrorCode(error), error.description, records: records)
    if case .notWritten(let cause) = error, let text = cause.descriptionWithoutAddress { message = text }
  }

  init(_ error: ProduceError) {
    let code: KafkaErrorCode =
      switch error {
      case .recordTooLarge, .batchTooLarge: .messageTooLarge
      case .invalidBatch: .invalidRecord
      // Clients try again later at the same server.
      case .overloaded, .tooManyProducers, .memoryFull: .requestTimedOut
      case .refused: .storageError
      // They look for the leader, and try again.
      case .notLeader, .transferring, .leadershipLost, .notReady, .oldVersion, .shuttingDown: .notLeaderOrFollower
      case .producerFenced: .invalidProducerEpoch
      case .sequenceTooOld, .sequenceGap: .outOfOrderSequence
      case .partitionDeleted: .unknownTopicOrPartition
      case .transaction(let refusal): KafkaErrorCode(refusal)
      case .mirrored: .policyViolation
      case .groupsFull: .invalidCommitOffsetSize
      }
    self.init(code, error.descriptionWithoutAddress ?? error.description)
  }

  /// - Parameter version: of the Produce request.
  init(ofBatch error: BrokerError, version: Int16) {
    self.init(error)
    // NOT_LEADER_OR_FOLLOWER tells producers that nothing was stored, so they send the batch again even with `retries=0`.
    if case .notWritten(.leadershipLost) = error { code = .requestTimedOut }
    // A batch outside its transaction is fatal to a producer, unless its version can be told to abort and go on.
    if code == .invalidTransactionState, version >= KafkaProtocol.ProduceRequest.firstVersionWithAbortableErrors {
      code = .transactionAbortable
    }
  }

  /// For a change of topics.
  init(ofChange error: BrokerError) {
    self.init(error)
    // A Kafka cluster has made the others for itself.
    if case .reservedTopic(let topic) = error { code = topic == .metadata ? .invalidRequest : .topicAlreadyExists }
    // Changes go to the controller, which leads.
    if code == .notLeaderOrFollower { code = .notController }
  }

  /// For a request about ACLs, users or quotas, which are rights to the cluster.
  init(ofAccess error: BrokerError) {
    self.init(ofChange: error)
    if code == .topicAuthorizationFailed { code = .clusterAuthorizationFailed }
  }

  /// For a partition that a request names. All that are missing get the same answer.
  init(_ error: BrokerError, ofPartition index: Int32) {
    switch error {
    case .invalidName, .topic, .unknownPartition:
      self.init(.unknownTopicOrPartition, "there is no such topic, or it has no partition \(index)")
    default: self.init(error)
    }
  }

  init(_ error: TopicBatchError) {
    let code: KafkaErrorCode =
      switch error {
      // A client sends it again, which helps only if the batch was damaged on its way.
      case .checksum: .corruptMessage
      case .compression(_, .tooLarge): .messageTooLarge
      default: .invalidRecord
      }
    self.init(code, error.description)
  }

  init(_ error: EndUnconfirmed) { self.init(.notLeaderOrFollower, error.description) }
}

extension KafkaErrorCode {
  fileprivate init(_ refusal: BatchRefusal) {
    switch refusal {
    case .malformed(let error): self = KafkaFailure(error).code
    case .transactionalIDMissing, .transactionalIDDenied: self = .transactionalIDAuthorizationFailed
    // After INVALID_RECORD, clients abort the transaction.
    case .keysMissing, .schemaViolations, .transactionUnsupported, .originalDiffers: self = .invalidRecord
    case .overTopicLimit: self = .messageTooLarge
    case .timestampsOutOfRange: self = .invalidTimestamp
    case .originalUnreadable: self = .storageError
    }
  }

  fileprivate init(_ refusal: QueueRefusal) {
    switch refusal {
    // Kafka too takes a group of another type for one that is missing.
    case .notFound, .isConsumerGroup, .isQueue: self = .groupNotFound
    case .invalidName: self = .invalidGroupID
    case .invalidSetting: self = .invalidConfig
    case .hasWorkers: self = .groupNotEmpty
    case .noTopics: self = .unknownTopicOrPartition
    case .topicRefused: self = .topicAuthorizationFailed
    case .lockEnded, .renewalDisabled: self = .invalidRecordState
    case .full: self = .policyViolation
    }
  }

  init(_ refusal: TransactionRefusal) {
    switch refusal {
    case .unknownProducer: self = .invalidProducerIDMapping
    case .fenced: self = .invalidProducerEpoch
    case .notOpen: self = .invalidTransactionState
    case .timedOut: self = .transactionAbortable
    case .timeout: self = .invalidTransactionTimeout
    case .tooLarge, .full: self = .policyViolation
    // librdkafka repeats InitProducerId after most other errors.
    case .spelledOtherwise: self = .transactionalIDAuthorizationFailed
    }
  }

  init(_ error: CoordinatorError) {
    self =
      switch error {
      case .notCoordinator: .notCoordinator
      case .loading: .coordinatorLoading
      case .groupDenied: .groupAuthorizationFailed
      case .transactionalIDDenied, .transactionalIDHidden: .transactionalIDAuthorizationFailed
      case .emptyGroupName, .groupSpelledOtherwise: .invalidGroupID
      case .groupNotFound: .groupNotFound
      case .groupNotEmpty: .groupNotEmpty
      case .subscribedToTopic: .groupSubscribedToTopic
      case .overQuota: .invalidCommitOffsetSize
      case .unavailable: .coordinatorNotAvailable
      case .invalidSessionTimeout: .invalidSessionTimeout
      case .inconsistentProtocol: .inconsistentGroupProtocol
      case .unknownMember: .unknownMemberID
      case .fencedInstance: .fencedInstanceID
      case .illegalGeneration: .illegalGeneration
      case .staleEpoch: .staleMemberEpoch
      case .rebalanceInProgress: .rebalanceInProgress
      case .noSuchPartition: .unknownTopicOrPartition
      case .offsetTooLarge: .offsetOutOfRange
      case .metadataTooLarge: .offsetMetadataTooLarge
      case .unstableOffset: .unstableOffsetCommit
      case .emptyTransactionalID: .invalidRequest
      case .transactionalIDNotFound: .transactionalIDNotFound
      case .topicWithoutTransactions: .invalidTopic
      case .notAttempted: .operationNotAttempted
      }
  }

  /// Whether a producer sends its batch again.
  var isRetriable: Bool {
    [.corruptMessage, .unknownTopicOrPartition, .notLeaderOrFollower, .requestTimedOut, .storageError].contains(self)
  }
}

extension KafkaErrorCode {
  init(_ error: BrokerError) {
    self =
      switch error {
      case .unauthenticated, .denied, .noAccessRule: .topicAuthorizationFailed
      case .overLimit(.rate), .memory: .requestTimedOut
      case .overLimit, .version: .policyViolation
      case .invalid, .unexpectedEnds, .undelete: .invalidRequest
      case .table(let refusal):
        switch refusal.kind {
        case .invalid, .invalidBatch, .outdated: .invalidRequest
        case .full, .tooLarge: .policyViolation
        case .notFound: .resourceNotFound
        case .securityDisabled: .securityDisabled
        }
      case .invalidName, .reservedTopic: .invalidTopic
      case .batchLimitTooHigh: .invalidConfig
      case .topic(.unknownName), .topic(.unknownID), .topic(.unknownPartition), .unknownPartition, .partitionDeleted:
        .unknownTopicOrPartition
      case .topic(.exists), .topic(.idTaken): .topicAlreadyExists
      case .topic(.partitionsOfTopic), .topic(.partitionsOfCluster), .topic(.fewerPartitions), .topic(.numbersUsedUp):
        .invalidPartitions
      case .topic(.reserved), .topic(.startPastEnd): .invalidRequest
      case .unconfirmed: .notLeaderOrFollower
      case .valuesOnly: .invalidRecord
      case .coordinator(let error): KafkaErrorCode(error)
      case .queue(let refusal): KafkaErrorCode(refusal)
      case .notWritten(let error): KafkaFailure(error).code
      case .outOfRange: .offsetOutOfRange
      case .unreadable, .timeNotFound: .storageError
      case .batch(let refusal): KafkaErrorCode(refusal)
      }
  }
}

extension ProduceError {
  /// A hint has the address of the leader's gRPC API, and Kafka's clients are told only those of their listener. It is nil for
  /// an error without a hint.
  fileprivate var descriptionWithoutAddress: String? {
    switch self {
    case .notLeader(let leader?): Self.notLeader(LeaderHint(id: leader.id, address: nil)).description
    case .transferring(let leader): Self.transferring(to: LeaderHint(id: leader.id, address: nil)).description
    default: nil
    }
  }
}
