import GRPCCore
import GRPCProtobuf
package import ProgLogAPI

/// Why a call of the admin API failed. The description is one line for a person and says what to do.
///
/// A cancelled task throws `CancellationError` instead.
package enum AdminError: Error, Sendable, Hashable {
  /// A node's refusal of a call, which therefore changed nothing.
  package struct Refusal: Sendable, Hashable {
    package var address: String
    /// `nil` for a refusal that is none of the admin API's own, and for one that this program does not know.
    package var reason: AdminReason?
    /// gRPC's name of the status, such as `NOT_FOUND`.
    package var code: String
    /// The node's message, which says what to do.
    package var message: String
    package var metadata: [String: String]
    /// The same call may be made again, and may fare better.
    package var mayPass = false
    /// The node is cut off, behind or removed, so the call is for another one.
    package var isOfStaleMember: Bool

    package init(
      address: String, reason: AdminReason?, code: String, message: String, metadata: [String: String] = [:],
      isOfStaleMember: Bool = false
    ) {
      self.address = address
      self.reason = reason
      self.code = code
      self.message = message
      self.metadata = metadata
      self.isOfStaleMember = isOfStaleMember
    }
  }

  /// A leader as a node that does not lead names it.
  package struct LeaderHint: Sendable, Hashable {
    package var name: String
    /// `HOST:PORT`.
    package var address: String?

    package init(name: String, address: String?) {
      self.name = name
      self.address = address
    }
  }

  case refused(Refusal)
  /// Another node leads: that one, where the node that was asked knows it.
  case notLeader(address: String, leader: LeaderHint?)
  /// The request may have been carried out.
  case outcomeUnknown(address: String, cause: String)
  /// It was not done: nothing could be sent, or nothing was to be changed, or the server knows no such call.
  case failed(ProgLogError)
}

extension AdminError {
  package var reason: AdminReason? {
    switch self {
    case .refused(let refusal): refusal.reason
    case .notLeader: .notLeader
    case .outcomeUnknown, .failed: nil
    }
  }

  /// Whether the same call may be made again, there or at another node, and may fare better by itself.
  package var mayPass: Bool {
    switch self {
    case .notLeader: true
    case .refused(let refusal):
      refusal.mayPass || refusal.isOfStaleMember || refusal.reason == .changeInProgress
        || refusal.reason == .transferring
    case .outcomeUnknown: false
    case .failed(let error):
      switch error {
      case .unreachable, .unavailable, .deadlineExceeded: true
      default: false
      }
    }
  }
}

extension AdminError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .refused(let refusal): "\(refusal.address) refused: \(refusal.message)"
    case .notLeader(let address, let leader?):
      "\(address) is not the leader: ask \(leader.name)\(leader.address.map { " at \($0)" } ?? "")"
    case .notLeader(let address, nil):
      "\(address) is not the leader and knows of none: check 'logctl cluster status'"
    case .outcomeUnknown(let address, let cause):
      "it may or may not have been done: \(address): \(cause): check 'logctl cluster status' before trying again"
    case .failed(let error): error.description
    }
  }
}

extension AdminError {
  /// Classifies the error that a call failed with.
  ///
  /// - Parameters:
  ///   - tls: of the connection; `nil`: plaintext, or there was none.
  ///   - wasOpened: whether the call got a stream on a connection: before that nothing can have been sent.
  ///   - changes: whether the call was to change something.
  init(_ error: any Error, address: NodeAddress, tls: ServerTLS?, wasOpened: Bool, changes: Bool, timeout: Duration) {
    let address = address.description
    if let problem = UnexpectedCluster.explanation(of: error) {
      self = .failed(.unreachable(address: address, cause: problem))
      return
    }
    // Details that do not parse are a server's mistake; its status still counts.
    let info = (error as? RPCError).flatMap { error in
      (try? error.unpackGoogleRPCStatus())?.details.compactMap(\.errorInfo).first { $0.domain == errorDomain }
    }
    // A member that has lost its leader during a forwarded call knows no more than a broken connection would tell.
    if let error = error as? RPCError, let info, info.reason != LogReason.leadershipLost.rawValue {
      self.init(error, info, address: address)
      return
    }
    let failure = ProgLogError(
      error, address: address, tls: tls, wasOpened: wasOpened, requested: nil, timeout: timeout)
    guard wasOpened, changes else {
      self = .failed(failure)
      return
    }
    switch failure {
    case .unavailable(_, let cause): self = .outcomeUnknown(address: address, cause: cause)
    case .deadlineExceeded: self = .outcomeUnknown(address: address, cause: "no answer within \(timeout)")
    case .server(let error) where Self.openCodes.contains(error.code):
      self = .outcomeUnknown(address: address, cause: "\(error.code): \(error.message)")
    case .protocolViolation(let what): self = .outcomeUnknown(address: address, cause: "the answer is invalid: \(what)")
    default: self = .failed(failure)
    }
  }

  /// Statuses that a transport makes up itself, or that a server may send when the operation is done.
  private static let openCodes: Set = ["CANCELLED", "UNKNOWN", "ABORTED", "INTERNAL", "DATA_LOSS"]

  private init(_ error: RPCError, _ info: ErrorDetails.ErrorInfo, address: String) {
    let reason = AdminReason(rawValue: info.reason)
    switch reason {
    case .notLeader:
      let leader = info.metadata[AdminMetadata.leaderID].map { name in
        LeaderHint(name: name, address: info.metadata[AdminMetadata.leaderAddress])
      }
      self = .notLeader(address: address, leader: leader)
    case .lostLeadership: self = .outcomeUnknown(address: address, cause: error.message)
    default:
      self = .refused(
        Refusal(
          address: address, reason: reason, code: ProgLogError.name(of: error.code), message: error.message,
          metadata: info.metadata, isOfStaleMember: LogReason(rawValue: info.reason)?.isOfStaleMember == true))
    }
  }
}
