import GRPCCore
import GRPCProtobuf
import ProgLogAPI

/// How one attempt of a call failed, and what may be done about it.
struct CallFailure: Error, Sendable, Hashable {
  enum Kind: Sendable, Hashable {
    /// Another server leads, where the one that was asked knew it.
    case notLeader(hint: NodeAddress?)
    /// No connection, or it broke, or the server is stopping: another server, or this one later.
    case away
    /// Nothing came in the time of an attempt: the server, or the way to it, may be gone without a word.
    case silent
    /// The server is out of touch with a leader: there is an election, or it alone is cut off, behind or removed.
    case stale
    /// The server is there and cannot do it at the moment.
    case busy
    /// The producer's numbering and the server's memory of it do not go together.
    case sequenceGap
    /// Nothing that passes by itself.
    case final
  }

  let kind: Kind
  let error: ProgLogError
  /// Whether what was to be appended may be in the log, or get there.
  let leavesOutcomeUnknown: Bool
}

/// `ErrorInfo.reason` of the log's API.
enum LogReason: String {
  case leadershipLost = "LEADERSHIP_LOST"
  case noLeader = "NO_LEADER"
  case notMember = "NOT_MEMBER"
  case behind = "BEHIND"
  case producersUnknown = "PRODUCERS_UNKNOWN"
  case overloaded = "OVERLOADED"
  case noSpace = "NO_SPACE"
  case batchTooLarge = "BATCH_TOO_LARGE"
  case sequenceGap = "SEQUENCE_GAP"
  case sequenceTooOld = "SEQUENCE_TOO_OLD"
  case producerFenced = "PRODUCER_FENCED"
  case shuttingDown = "SHUTTING_DOWN"
  case unknownTopic = "UNKNOWN_TOPIC"
  case unknownPartition = "UNKNOWN_PARTITION"
  case topicDeleted = "TOPIC_DELETED"
  case memberFenced = "MEMBER_FENCED"
  case unexpectedEnd = "UNEXPECTED_END"
  case tokenExpired = "TOKEN_EXPIRED"
  case tokenUnverified = "TOKEN_UNVERIFIED"
  case queueNotFound = "QUEUE_NOT_FOUND"
  case lockEnded = "LOCK_ENDED"

  /// The member could not confirm that it is current, and did nothing. Another one may do better.
  var isOfStaleMember: Bool { self == .noLeader || self == .notMember || self == .behind }
}

extension CallFailure {
  /// - Parameters:
  ///   - tls: of the connection; `nil`: plaintext, or there was none.
  ///   - wasOpened: whether the call got a stream on a connection: before that nothing can have been sent.
  ///   - requested: the offset asked for.
  init(
    _ thrown: any Error, address: NodeAddress, tls: ServerTLS?, wasOpened: Bool, requested: UInt64?, timeout: Duration
  ) {
    if let failure = thrown as? CallFailure {
      self = failure
      return
    }
    let error = ProgLogError(
      thrown, address: address.description, tls: tls, wasOpened: wasOpened, requested: requested, timeout: timeout)
    let reason = (thrown as? RPCError).flatMap { ProgLogError.info(of: $0) }?.reason
    let kind = Self.kind(of: error, reason: reason)
    self.init(
      kind: kind, error: error,
      leavesOutcomeUnknown: wasOpened && Self.leavesOutcomeUnknown(error, kind, reason: reason))
  }

  private static func kind(of error: ProgLogError, reason: String?) -> Kind {
    let reason = reason.flatMap(LogReason.init)
    switch error {
    case .notLeader(_, let leader): return .notLeader(hint: leader.flatMap { try? NodeAddress(parsing: $0) })
    case .unreachable: return .away
    case .unavailable:
      switch reason {
      case .leadershipLost, .noLeader, .notMember, .behind: return .stale
      case .producersUnknown: return .busy
      default: return .away
      }
    case .deadlineExceeded: return .silent
    case .server where error.isOfUnexpectedCluster: return .away
    case .server:
      switch reason {
      case .overloaded, .noSpace, .tokenExpired: return .busy
      case .sequenceGap: return .sequenceGap
      default: return .final
      }
    case .outOfRange, .invalidAddress, .invalidTLS, .outcomeUnknown, .producerFailed, .closed, .protocolViolation:
      return .final
    }
  }

  /// A refusal means that nothing is in the log, nor will be, except those of statuses that a transport makes up itself, or
  /// that a server may send after the append (docs/reference/api.md).
  private static func leavesOutcomeUnknown(_ error: ProgLogError, _ kind: Kind, reason: String?) -> Bool {
    switch error {
    case .unavailable:
      let known: [LogReason] = [.noLeader, .notMember, .behind, .producersUnknown, .shuttingDown, .tokenUnverified]
      return !(reason.flatMap(LogReason.init).map(known.contains) ?? false)
    case .deadlineExceeded, .protocolViolation, .outcomeUnknown: return true
    case .server(let server):
      if reason == LogReason.unexpectedEnd.rawValue || reason == LogReason.lockEnded.rawValue { return false }
      if reason == LogReason.sequenceTooOld.rawValue || reason == LogReason.tokenExpired.rawValue { return true }
      return ["CANCELLED", "UNKNOWN", "ABORTED", "INTERNAL", "DATA_LOSS"].contains(server.code) && kind != .sequenceGap
    case .notLeader, .unreachable, .outOfRange, .invalidAddress, .invalidTLS, .producerFailed, .closed: return false
    }
  }

  /// Whether a server says that its log ends before an offset. It may only be behind the others.
  func isBehind(_ offset: UInt64) -> Bool {
    if case .outOfRange(_, let range?) = self.error { range.upperBound <= offset } else { false }
  }

  /// The same failure as one of that server alone: another one, or this one later, may do better.
  var passing: CallFailure {
    CallFailure(kind: .away, error: self.error, leavesOutcomeUnknown: self.leavesOutcomeUnknown)
  }

  /// Whether the same call may fare better later, or elsewhere.
  var mayPass: Bool {
    switch self.kind {
    case .notLeader, .away, .silent, .stale, .busy: true
    case .sequenceGap, .final: false
    }
  }

  /// The server's size limit, if it refused something as too large and reported the limit.
  var maximumBytes: Int? {
    guard case .server(let server) = self.error else { return nil }
    return server.metadata["maximum"].flatMap { Int($0) }
  }

  /// Its reason, where the server gave one of the log's.
  var reason: LogReason? {
    guard case .server(let server) = self.error else { return nil }
    return server.reason.flatMap(LogReason.init)
  }
}

extension CallFailure {
  /// There is no such partition. What was in it is gone, too.
  var isOfMissingPartition: Bool {
    switch self.reason {
    case .unknownTopic, .unknownPartition, .topicDeleted: true
    default: false
    }
  }
}
