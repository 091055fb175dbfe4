package import Authorization
package import Certificates
import CommitLog
package import Logging
package import NIOCore
package import ReplicaInterface
import Synchronization

/// What a request is about.
package enum Resource: Hashable, Sendable {
  /// The node or its cluster as a whole. Rules that are older than topics call that `*`, as they call topic `log`.
  case cluster
  case topic(String)
  case group(String)
  case transactionalID(String)

  fileprivate var object: Object? {
    switch self {
    case .cluster: nil
    case .topic(let name), .group(let name), .transactionalID(let name): Object(topic: name)
    }
  }

  /// On which producing or consuming acts.
  fileprivate var topic: String? {
    switch self {
    case .cluster: TopicName.log.rawValue
    case .topic(let name): name
    case .group, .transactionalID: nil
    }
  }

  fileprivate var kind: ObjectKind {
    switch self {
    case .cluster, .topic: .topic
    case .transactionalID: .transactionalID
    case .group: .group
    }
  }
}

/// Decides what a caller may do, see and use, and logs what administrators did. From any thread.
package final class Gate: Sendable {
  /// nil: everybody may do everything.
  private let access: AccessControl?
  /// nil: everybody may use as much as there is.
  let limiter: UsageLimiter?
  private let addresses: ClientAddresses
  private let environment: any NodeEnvironment
  private let logger: Logger
  private let refusalObserver = Mutex<(@Sendable (_ topic: String, RefusalCause) -> Void)?>(nil)

  package init(
    access: AccessControl?, limiter: UsageLimiter?, addresses: ClientAddresses, environment: any NodeEnvironment,
    logger: Logger
  ) {
    self.access = access
    self.limiter = limiter
    self.addresses = addresses
    self.environment = environment
    self.logger = logger
  }

  /// `observer` is told of each refusal to produce or consume, on the thread that asked. The topic may not exist.
  func observeRefusals(_ observer: @escaping @Sendable (_ topic: String, RefusalCause) -> Void) {
    refusalObserver.withLock { $0 = observer }
  }

  private func report(_ cause: RefusalCause, on topic: String) { refusalObserver.withLock { $0 }?(topic, cause) }

  // MARK: Access

  /// Whether callers have to show who they are.
  package var hasAccessRules: Bool { access != nil }

  /// nil: the rules cannot know the certificate's owner by any name, or there are none.
  package func principal(of certificate: CertificateIdentity) -> Principal? { access?.caller(certificate) }

  /// For what the caller tries to do: the decision is counted, and a denial is logged.
  ///
  /// - Parameter kind: nil: no table knows the request.
  package func permit(_ kind: RequestKind?, on resource: Resource, to caller: Caller) throws(BrokerError) {
    switch access?.answer(kind, on: resource.object, as: resource.kind, of: caller.identity, from: caller.address) {
    case nil, .permitted: return
    case .unauthenticated(let reason): throw .unauthenticated(reason)
    case .denied(let refusal):
      if kind == .produce || kind == .consume, let topic = resource.topic { report(.denied, on: topic) }
      throw .denied(refusal)
    case .unknown: throw .noAccessRule
    }
  }

  /// For a stream that was permitted when it began, and whose caller may have lost the right since. Only a denial is counted.
  package func permitAgain(_ kind: RequestKind, on resource: Resource, to caller: Caller) throws(BrokerError) {
    if let end = caller.loginEnd, environment.now >= end {
      throw .unauthenticated("the token has expired; get a new one")
    }
    if !allows(kind, on: resource, to: caller) { try permit(kind, on: resource, to: caller) }
  }

  /// For what the caller has not tried to do: nothing is counted or logged.
  package func allows(_ kind: RequestKind, on resource: Resource, to caller: Caller) -> Bool {
    access?.permits(kind, on: resource.object ?? .log, as: resource.kind, to: caller.identity) ?? true
  }

  /// Whether the caller is to know that the resource exists. Any right to a topic shows it; a group needs `consume`.
  package func shows(_ resource: Resource, to caller: Caller) -> Bool {
    if case .group = resource { return allows(.consume, on: resource, to: caller) }
    return allows(.consume, on: resource, to: caller) || allows(.produce, on: resource, to: caller)
      || allows(.admin, on: resource, to: caller)
  }

  /// Why the certificate of a caller is no longer accepted, which is counted; nil if it is.
  package func revocation(of identity: Identity) -> String? { access?.revocation(of: identity) }

  // MARK: Limits

  /// Counts bytes of records that are served or about to be. Throws if the caller is too far over a limit to be served.
  ///
  /// - Returns: how long the caller has to wait, after its answer is ready, until it may ask for more.
  package func charge(
    _ direction: UsageMeter.Direction, bytes: Int, on topic: String, to caller: Caller
  ) throws(BrokerError) -> TimeAmount {
    guard let limiter else { return .zero }
    do throws(UsageRefusal) {
      return try limiter.charge(direction, bytes: bytes, on: topic, by: caller.user, now: environment.now)
    } catch {
      report(.quota, on: topic)
      throw .overLimit(error)
    }
  }

  /// Counts bytes that were read already, so that a refusal means the longest wait.
  package func chargeRead(bytes: Int, on topic: String, to caller: Caller) -> TimeAmount {
    guard let limiter else { return .zero }
    return (try? limiter.charge(.consume, bytes: bytes, on: topic, by: caller.user, now: environment.now))
      ?? UsageMeter.longestWait
  }

  // MARK: What callers are told

  /// With the leader's address as the caller can use it, and without the suggestion of a topic that it may not see.
  package func tailor(_ error: BrokerError, to caller: Caller) -> BrokerError {
    switch error {
    case .notWritten(let error): .notWritten(error.addressed(by: addresses, for: caller.authority))
    case .topic(.unknownName(let name, let nearest?)) where !shows(.topic(nearest.rawValue), to: caller):
      .topic(.unknownName(name, nearest: nil))
    default: error
    }
  }

  /// Where the caller reaches a member.
  ///
  /// - Parameter registered: as the member says itself.
  package func address(of member: String, registered: String, for caller: Caller) -> String {
    addresses.address(of: member, registered: registered, for: caller.authority)
  }

  // MARK: The administration log

  /// - Parameters:
  ///   - operation: what was asked for: "remove b".
  ///   - refusal: why it was not done; nil: it was.
  package func audit(_ operation: String, by caller: Caller, refusal: String?) {
    var metadata: Logger.Metadata = ["what": "\(operation)", "from": "\(caller.address.map { "\($0)" } ?? "unknown")"]
    // As the rules and "permission denied" name it. Without TLS nobody says who it is.
    metadata["subject"] = caller.user.map { "\($0)" }
    metadata["why"] = refusal.map { "\($0)" }
    logger.notice(refusal == nil ? "administration: done" : "administration: refused", metadata: metadata)
  }
}
