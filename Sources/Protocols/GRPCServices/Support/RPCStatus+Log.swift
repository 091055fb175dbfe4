import CommitLog
import LogFormat
import ProgLogAPI
import RPCServer
import ReplicaInterface
import ReplicatedState

/// The gRPC statuses for the log's failures.
extension RPCStatus {
  /// Proglog's clients read the LocalizedMessage, others the ErrorInfo.
  static func outOfRange(_ offset: Offset, _ extent: LogExtent) -> RPCStatus {
    var localized = Google_Rpc_LocalizedMessage()
    localized.locale = "en-US"
    localized.message = "The requested offset is outside of the log: \(offset)"
    let info = errorInfo(
      "OFFSET_OUT_OF_RANGE", ["requested": "\(offset)", "start": "\(extent.start)", "end": "\(extent.end)"])
    return RPCStatus(
      .outOfRange,
      "offset \(offset) is outside of the log, which holds \(extent.start) up to but not including \(extent.end)",
      details: [localized, info])
  }

  init(_ error: ProduceError) {
    let message = error.description
    self =
      switch error {
      case .recordTooLarge(let bytes, let maximum):
        RPCStatus(
          .invalidArgument, message,
          details: [Self.errorInfo("RECORD_TOO_LARGE", ["bytes": "\(bytes)", "maximum": "\(maximum)"])])
      case .batchTooLarge(let bytes, let maximum):
        RPCStatus(
          .invalidArgument, message,
          details: [Self.errorInfo("BATCH_TOO_LARGE", ["bytes": "\(bytes)", "maximum": "\(maximum)"])])
      case .invalidBatch: RPCStatus(.invalidArgument, message, details: [Self.errorInfo("INVALID_BATCH")])
      case .overloaded: RPCStatus(.resourceExhausted, message, details: [Self.errorInfo("OVERLOADED")])
      case .notLeader(let leader): .notLeader(leader.map { ($0.id, $0.address) })
      case .transferring(let leader): .notLeader((leader.id, leader.address))
      case .leadershipLost: RPCStatus(.unavailable, message, details: [Self.errorInfo("LEADERSHIP_LOST")])
      case .notReady, .oldVersion: RPCStatus(.unavailable, message, details: [Self.errorInfo("PRODUCERS_UNKNOWN")])
      case .producerFenced(let epoch):
        RPCStatus(
          .failedPrecondition, message, details: [Self.errorInfo("PRODUCER_FENCED", ["epoch": "\(epoch)"])])
      case .sequenceTooOld(let sequence, let next):
        RPCStatus(
          .failedPrecondition, message,
          details: [Self.errorInfo("SEQUENCE_TOO_OLD", ["sequence": "\(sequence)", "next": "\(next)"])])
      case .sequenceGap(let sequence, let expected):
        RPCStatus(
          .aborted, message,
          details: [Self.errorInfo("SEQUENCE_GAP", ["sequence": "\(sequence)", "expected": "\(expected)"])])
      case .refused(.noSpace): RPCStatus(.resourceExhausted, message, details: [Self.errorInfo("NO_SPACE")])
      case .refused: RPCStatus(.internal, message, details: [Self.errorInfo("LOG_REFUSED")])
      case .shuttingDown: RPCStatus(.unavailable, message, details: [Self.errorInfo("SHUTTING_DOWN")])
      case .partitionDeleted: .partitionIsGone
      case .transaction, .mirrored: RPCStatus(.failedPrecondition, message)
      case .groupsFull: RPCStatus(.resourceExhausted, message, details: [Self.errorInfo("GROUPS_FULL")])
      case .memoryFull: RPCStatus(.resourceExhausted, message, details: [Self.errorInfo("MEMORY_FULL")])
      case .tooManyProducers: RPCStatus(.resourceExhausted, message, details: [Self.errorInfo("TOO_MANY_PRODUCERS")])
      }
  }

  static func readFailure(_ error: any Error, _ offset: Offset) -> RPCStatus {
    if error is BatchError || error is TopicBatchError {
      return RPCStatus(.dataLoss, "the record at \(offset) could not be read: \(error)")
    }
    guard let error = error as? LogError else {
      return RPCStatus(.unavailable, "the record at \(offset) could not be read: \(error)")
    }
    if error.isTemporary { return RPCStatus(.unavailable, error.description) }
    if case .outOfRange(_, let start, let end) = error {
      return .outOfRange(offset, LogExtent(start: start, end: end))
    }
    return RPCStatus(.dataLoss, "the record at \(offset) could not be read: \(error)")
  }

  static var partitionIsGone: RPCStatus {
    RPCStatus(
      .notFound, "the topic was deleted", details: [errorInfo("TOPIC_DELETED")])
  }

  init(_ error: EndUnconfirmed) {
    switch error {
    case .notMember: self.init(.unavailable, error.description, details: [Self.errorInfo("NOT_MEMBER")])
    // After this reason, clients of every release know that nothing was stored, and try again.
    case .noLeader, .outdated, .oldVersion:
      self.init(.unavailable, error.description, details: [Self.errorInfo("NO_LEADER")])
    case .behind(let missing, _):
      self.init(.unavailable, error.description, details: [Self.errorInfo("BEHIND", ["missing": "\(missing)"])])
    case .overloaded: self.init(.resourceExhausted, error.description, details: [Self.errorInfo("OVERLOADED")])
    case .shuttingDown: self.init(.unavailable, error.description, details: [Self.errorInfo("SHUTTING_DOWN")])
    }
  }

  static func errorInfo(_ reason: String, _ metadata: [String: String] = [:]) -> Google_Rpc_ErrorInfo {
    var info = Google_Rpc_ErrorInfo()
    info.reason = reason
    info.domain = errorDomain
    info.metadata = metadata
    return info
  }
}

extension RPCStatus {
  /// Only the leader can do it.
  ///
  /// - Parameter leader: nil: this node knows of none; its address: where members and clients reach it.
  static func notLeader(_ leader: (id: String, address: String?)?) -> RPCStatus {
    guard let leader else {
      return RPCStatus(
        .failedPrecondition,
        "this node is not the leader and knows of none; try again, or ask another member",
        details: [errorInfo(AdminReason.notLeader.rawValue)])
    }
    var metadata = [AdminMetadata.leaderID: leader.id]
    metadata[AdminMetadata.leaderAddress] = leader.address
    return RPCStatus(
      .failedPrecondition,
      "this node is not the leader; ask \(leader.id)\(leader.address.map { " at \($0)" } ?? "")",
      details: [errorInfo(AdminReason.notLeader.rawValue, metadata)])
  }
}

extension RPCStatus {
  /// - Parameter message: instead of the refusal's own. The details repeat it, and clients check that the two agree.
  init(_ refusal: TopicRefusal, message: String? = nil, metadata: [String: String] = [:]) {
    let (code, reason): (RPCStatus.Code, String) =
      switch refusal {
      case .unknownName, .unknownID: (.notFound, "UNKNOWN_TOPIC")
      case .unknownPartition: (.notFound, "UNKNOWN_PARTITION")
      case .exists, .idTaken: (.alreadyExists, "TOPIC_EXISTS")
      case .reserved: (.invalidArgument, "RESERVED_TOPIC")
      case .partitionsOfTopic, .fewerPartitions: (.invalidArgument, "INVALID_PARTITIONS")
      case .partitionsOfCluster, .numbersUsedUp: (.resourceExhausted, "TOO_MANY_PARTITIONS")
      case .startPastEnd: (.outOfRange, "OFFSET_OUT_OF_RANGE")
      }
    self.init(code, message ?? refusal.description, details: [Self.errorInfo(reason, metadata)])
  }
}
