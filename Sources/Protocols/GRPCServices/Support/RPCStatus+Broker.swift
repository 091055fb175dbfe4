import Authorization
import Broker
import LogFormat
import RPCServer
import ReplicatedState

extension RPCStatus {
  init(_ error: BrokerError) {
    func status(_ code: Code, _ reason: String, _ metadata: [String: String] = [:]) -> RPCStatus {
      RPCStatus(code, error.description, details: [Self.errorInfo(reason, metadata)])
    }
    self =
      switch error {
      case .unauthenticated(let reason): RPCStatus(.unauthenticated, reason)
      case .denied(let refusal):
        status(
          .permissionDenied, "PERMISSION_DENIED",
          ["subject": refusal.subject.text, "object": refusal.object.text, "action": refusal.action.text])
      case .noAccessRule: RPCStatus(.permissionDenied, error.description)
      case .overLimit: status(.resourceExhausted, "LIMIT_EXCEEDED")
      case .memory: status(.unavailable, "NO_MEMORY")
      case .table(let refusal):
        switch refusal.kind {
        case .invalid, .tooLarge: RPCStatus(.invalidArgument, error.description)
        case .invalidBatch(let topic, let partition):
          status(.invalidArgument, "INVALID_BATCH", ["topic_id": "\(topic)", "partition": "\(partition)"])
        case .full: status(.resourceExhausted, "LIMIT_EXCEEDED")
        case .notFound: RPCStatus(.notFound, error.description)
        case .outdated: RPCStatus(.aborted, error.description)
        case .securityDisabled: RPCStatus(.failedPrecondition, error.description)
        }
      case .invalidName, .reservedTopic: status(.invalidArgument, "INVALID_TOPIC")
      case .topic(.unknownName(let name, let nearest)):
        status(.notFound, "UNKNOWN_TOPIC", ["topic": "\(name)", "nearest": nearest.map { "\($0)" } ?? ""])
      case .topic(let refusal): RPCStatus(refusal)
      case .unknownPartition(let index, let topic, let count):
        status(
          .notFound, "UNKNOWN_PARTITION", ["topic": "\(topic)", "partition": "\(index)", "partitions": "\(count)"])
      case .version: RPCStatus(.failedPrecondition, error.description)
      case .invalid, .batchLimitTooHigh: RPCStatus(.invalidArgument, error.description)
      case .unconfirmed(let error): RPCStatus(error)
      case .valuesOnly: status(.invalidArgument, "VALUES_ONLY")
      case .batch(.overTopicLimit(let bytes, let maximum)):
        status(.invalidArgument, "RECORD_TOO_LARGE", ["bytes": "\(bytes)", "maximum": "\(maximum)"])
      case .batch: status(.invalidArgument, "INVALID_BATCH")
      case .unexpectedEnds(let refusal):
        status(.aborted, "UNEXPECTED_END", ["end_offsets": refusal.ends.map { "\($0.actual)" }.joined(separator: ",")])
      case .undelete(.notDeleted): status(.notFound, "UNKNOWN_TOPIC")
      case .undelete(.nameTaken): status(.alreadyExists, "TOPIC_EXISTS")
      case .notWritten(let error): RPCStatus(error)
      case .coordinator(let error): RPCStatus(error)
      case .queue(let refusal):
        switch refusal {
        case .notFound: status(.notFound, "QUEUE_NOT_FOUND")
        case .isConsumerGroup, .isQueue: status(.failedPrecondition, "WRONG_GROUP_TYPE")
        case .invalidName, .invalidSetting: RPCStatus(.invalidArgument, error.description)
        case .hasWorkers: status(.failedPrecondition, "QUEUE_HAS_WORKERS")
        case .noTopics: status(.failedPrecondition, "QUEUE_HAS_NO_TOPICS")
        case .topicRefused: status(.permissionDenied, "QUEUE_REFUSES_TOPIC")
        case .lockEnded: status(.aborted, "LOCK_ENDED")
        case .renewalDisabled: status(.failedPrecondition, "RENEWAL_DISABLED")
        case .full: status(.resourceExhausted, "QUEUE_FULL")
        }
      case .outOfRange(let offset, let extent): .outOfRange(offset, extent)
      case .partitionDeleted: .partitionIsGone
      case .unreadable(let offset, let cause?): .readFailure(cause, offset)
      case .unreadable(_, nil), .timeNotFound: RPCStatus(.unavailable, error.description)
      }
  }
}

extension RPCStatus {
  fileprivate init(_ error: CoordinatorError) {
    let message = error.description
    self =
      switch error {
      case .notCoordinator(let cause), .loading(let cause), .groupDenied(let cause), .transactionalIDDenied(let cause):
        RPCStatus(cause)
      case .transactionalIDHidden: RPCStatus(.permissionDenied, message)
      case .groupNotEmpty: RPCStatus(.failedPrecondition, message, details: [Self.errorInfo("GROUP_NOT_EMPTY")])
      case .overQuota: RPCStatus(.resourceExhausted, message, details: [Self.errorInfo("GROUPS_FULL")])
      case .groupNotFound, .noSuchPartition, .transactionalIDNotFound: RPCStatus(.notFound, message)
      case .emptyGroupName, .offsetTooLarge, .metadataTooLarge, .emptyTransactionalID, .topicWithoutTransactions,
        .invalidSessionTimeout, .groupSpelledOtherwise:
        RPCStatus(.invalidArgument, message)
      case .unknownMember, .fencedInstance, .illegalGeneration, .staleEpoch:
        RPCStatus(.failedPrecondition, message, details: [Self.errorInfo("MEMBER_FENCED")])
      case .inconsistentProtocol:
        RPCStatus(.failedPrecondition, message, details: [Self.errorInfo("INCONSISTENT_GROUP_PROTOCOL")])
      case .subscribedToTopic, .notAttempted: RPCStatus(.failedPrecondition, message)
      case .rebalanceInProgress, .unstableOffset, .unavailable: RPCStatus(.unavailable, message)
      }
  }

  /// nil for a name that Kafka's protocol can carry.
  init?(refusingGroupName name: String) {
    if 1...Int(Int16.max) ~= name.utf8.count { return nil }
    self.init(.invalidArgument, "the group's name has \(name.utf8.count) bytes; use 1 to \(Int16.max)")
  }
}
