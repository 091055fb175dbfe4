package import Authorization
package import Certificates
package import CommitLog
import ConfigFiles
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

  /// As ACLs name it. The records of the cluster as a whole are those of topic `log`.
  fileprivate func pattern(for request: RequestKind) -> (type: ACL.ResourceType, name: String) {
    switch self {
    case .cluster where request == .produce || request == .consume: (.topic, TopicName.log.rawValue)
    case .cluster: (.cluster, ACL.clusterName)
    case .topic(let name): (.topic, name)
    case .group(let name): (.group, name)
    case .transactionalID(let name): (.transactionalID, name)
    }
  }
}

extension RequestKind {
  /// What ACLs are asked unless a request says otherwise; nil: every caller may.
  fileprivate var operation: ACL.Operation? {
    switch self {
    case .produce: .write
    case .consume: .read
    case .admin, .join, .files: .alter
    case .servers, .health, .reflection, .topic: nil
    }
  }
}

/// Decides what a caller may do, see and use, and logs what administrators did. From any thread.
package final class Gate: Sendable {
  /// nil: everybody may do everything.
  private let access: AccessControl?
  /// nil: everybody may use as much as there is.
  let limiter: UsageLimiter?
  private let meter = SharedUsageMeter()
  private let published = PublishedAccess()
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

  /// The committed ACLs, users and quotas; empty before cluster version 3. nil: this node does not know them yet.
  package var accessTable: AccessTable? { published.table }

  /// Requests are judged by `table` from now on, also on connections that are open.
  package func publish(_ table: AccessTable?) { published.replace(with: table) }

  /// False while requests of the caller can only be answered with "try again".
  package func knowsRights(of caller: Caller) -> Bool {
    published.isKnown || access == nil || caller.identity?.profile != .client
  }

  /// For what the caller tries to do: the decision is counted, and a denial is logged.
  ///
  /// - Parameters:
  ///   - kind: what the files are asked. nil: no table knows the request.
  ///   - operation: what the ACLs are asked. nil: Write to produce, Read to consume, and Alter to administer.
  package func permit(
    _ kind: RequestKind?, _ operation: ACL.Operation? = nil, on resource: Resource, to caller: Caller
  ) throws(BrokerError) {
    guard let access else { return }
    guard knowsRights(of: caller) || kind == .servers || kind == .health || kind == .reflection else {
      throw .unconfirmed(.noLeader)
    }
    let answer = access.answer(
      kind, on: resource.object, as: resource.kind, of: caller.identity, from: caller.address,
      acls: kind.flatMap { acls($0, operation, on: resource, to: caller) },
      operation: published.hasACLs ? operation ?? kind?.operation : nil)
    switch answer {
    case .permitted: return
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
  package func allows(
    _ kind: RequestKind, _ operation: ACL.Operation? = nil, on resource: Resource, to caller: Caller
  ) -> Bool {
    guard let access else { return true }
    return knowsRights(of: caller)
      && access.permits(
        kind, on: resource.object ?? .log, as: resource.kind, to: caller.identity,
        acls: acls(kind, operation, on: resource, to: caller))
  }

  /// What the ACLs say. They say nothing of nodes and administrators, so that no ACL locks those out.
  private func acls(
    _ kind: RequestKind, _ operation: ACL.Operation?, on resource: Resource, to caller: Caller
  ) -> ACL.Permission? {
    guard let acls = published.acls(for: caller), let identity = caller.identity, identity.profile == .client,
      let operation = operation ?? kind.operation
    else { return nil }
    func permission(_ type: ACL.ResourceType, _ name: String) -> ACL.Permission? {
      acls.permission(
        of: identity.subject.text, alias: identity.certificateSubject, host: caller.address.flatMap(ACL.canonicalHost),
        to: operation, on: type, name)
    }
    // As in Kafka, Create on the cluster is a right to create every topic.
    if operation == .create, permission(.cluster, ACL.clusterName) == .allow { return .allow }
    let (type, name) = resource.pattern(for: kind)
    return permission(type, name)
  }

  /// Whether the caller is to know that the resource exists. In the files, any right to a topic shows it, and a group needs `consume`.
  package func shows(_ resource: Resource, to caller: Caller, operation: ACL.Operation = .describe) -> Bool {
    if case .group = resource { return allows(.consume, operation, on: resource, to: caller) }
    return allows(.consume, operation, on: resource, to: caller)
      || allows(.produce, operation, on: resource, to: caller)
      || allows(.admin, operation, on: resource, to: caller)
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
    do throws(UsageRefusal) { return try count(direction, bytes: bytes, on: topic, to: caller) } catch {
      report(.quota, on: topic)
      throw .overLimit(error)
    }
  }

  /// Counts bytes that were read already, so that a refusal means the longest wait.
  package func chargeRead(bytes: Int, on topic: String, to caller: Caller) -> TimeAmount {
    (try? count(.consume, bytes: bytes, on: topic, to: caller)) ?? UsageMeter.longestWait
  }

  private func count(
    _ direction: UsageMeter.Direction, bytes: Int, on topic: String, to caller: Caller
  ) throws(UsageRefusal) -> TimeAmount {
    let quota = published.hasQuotas ? published.table.flatMap { ClientQuota(direction, of: caller, in: $0) } : nil
    guard limiter != nil || quota != nil else { return .zero }
    return try meter.charge(
      direction, bytes: bytes, on: topic, by: caller.user, limits: limiter?.file.contents, quota: quota,
      now: environment.now)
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
