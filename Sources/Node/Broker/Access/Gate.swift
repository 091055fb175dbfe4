package import Authorization
import Basics
package import Certificates
import ConfigFiles
import LogFormat
package import Logging
package import NIOCore
package import ReplicaInterface
package import ReplicatedState
import Synchronization

extension Right.Rule {
  /// The policy file calls the cluster `*`, as it calls topic `log`.
  fileprivate func object(_ name: String) -> Object { resource == .cluster ? .log : Object(named: name) }

  fileprivate var objectKind: ObjectKind {
    resource == .group ? .group : resource == .transactionalID ? .transactionalID : .topic
  }
}

/// Decides what a caller may do, see and use, and logs what administrators did. From any thread.
package final class Gate: Sendable {
  /// nil: everybody may do everything.
  private let access: AccessControl?
  /// nil: everybody may use as much as there is.
  let limiter: UsageLimiter?
  package let memory: ClientMemory
  /// It applies to the caches and queues that are outside `memory`.
  package let memoryShare: MemoryShare
  package let decompressions: Decompressions
  private let meter = SharedUsageMeter()
  private let published = PublishedAccess()
  private let addresses: ClientAddresses
  private let environment: any NodeEnvironment
  private let logger: Logger
  private let refusalObserver = Mutex<(@Sendable (_ topic: String, RefusalCause) -> Void)?>(nil)

  package init(
    access: AccessControl?, limiter: UsageLimiter?, addresses: ClientAddresses, environment: any NodeEnvironment,
    memory limits: ClientMemory.Limits = ClientMemory.Limits(), logger: Logger
  ) {
    memory = ClientMemory(bytes: limits.bytes, environment: environment, logger: logger)
    memoryShare = limits.share
    decompressions = Decompressions(
      atOnce: limits.decompressions, share: limits.share, memory: memory, environment: environment)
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

  /// The rules know a client without a login as this, where a listener admits one. It is nil if there are no rules.
  package var anonymous: Principal? {
    guard access != nil else { return nil }
    return Identity(subject: Subject(Principal.anonymousName), profile: .client).map { Principal(identity: $0) }
  }

  /// This changes whenever the ACLs or the policy file do.
  package var rightsVersion: String { "\(accessRevision) \(access?.policy?.version.description ?? "")" }

  /// Describes the ACLs and the lines of the policy file that let ``anonymous`` in without naming it.
  package var wildcardsAdmittingAnonymous: [String] {
    guard let access else { return [] }
    var filter = ACLFilter()
    filter.principal = ExactText(ACL.userPrefix + ACL.wildcard.text)
    filter.permission = .allow
    let acls = (published.acls?.selected(by: filter) ?? []).map { "ACL: \($0)" }
    guard let policy = access.policy?.current, policy.mayAllowStrangers else { return acls }
    // Such a model gives everybody the rights that come with any line.
    let model = "the model, which can match any name, so that everybody may look up brokers and coordinators"
    return [model] + policy.wildcards(admitting: Subject(Principal.anonymousName)).map { "\($0) of the policy file" }
      + acls
  }

  /// The committed ACLs, users and quotas. nil: this node does not know them yet.
  package var accessTable: AccessTable? { published.table }

  /// Changes whenever ``accessTable`` does.
  package var accessRevision: Int { published.revision }

  /// They belong to ``accessTable`` if both are read in one turn of the event loop.
  package var firstCredentials: FirstCredentials { published.firstCredentials }

  /// Requests are judged by `table` from now on, also on connections that are open.
  package func publish(_ table: AccessTable?) { published.replace(with: table) }

  /// False while requests of the caller can only be answered with "try again".
  package func knowsRights(of caller: Caller) -> Bool {
    published.isKnown || access == nil || caller.identity?.profile != .client
  }

  /// For what the caller tries to do: the decision is counted, and a denial is logged.
  ///
  /// - Parameter name: of the topic, group or transactional ID; a right to the cluster takes none.
  package func permit(_ right: Right, on name: String = ACL.clusterName, to caller: Caller) throws(BrokerError) {
    guard let access else { return }
    guard knowsRights(of: caller) else { throw .unconfirmed(.noLeader) }
    let rule = right.rule
    let (object, acls) = (rule.object(name), acls(for: rule, on: name, to: caller))
    if rule.actions != Right.FileActions(rule.kind),
      access.permits(rule, on: object, as: rule.objectKind, to: caller.identity, acls: acls)
    {
      return access.countPermitted(rule.kind)
    }
    let answer = access.answer(
      rule.kind, on: object, as: rule.objectKind, of: caller.identity, from: caller.address, acls: acls,
      operation: published.hasACLs ? rule.operation : nil)
    if case .denied = answer, rule.resource == .topic, rule.kind != .admin { report(.denied, on: name) }
    try answer.check()
  }

  /// For a gRPC method or an HTTP route, before its handler runs.
  ///
  /// - Parameter kind: nil: no table knows the request.
  package func admit(
    _ kind: RequestKind?, on topic: String = TopicName.log.rawValue, from caller: Caller
  ) throws(BrokerError) {
    if let right = kind.flatMap(Right.init) { return try permit(right, on: topic, to: caller) }
    guard let access else { return }
    guard knowsRights(of: caller) || kind != .topic && kind != nil else { throw .unconfirmed(.noLeader) }
    try access.answer(kind, of: caller.identity, from: caller.address).check()
  }

  /// Checks only who the caller is, for a handler that checks the rights itself and confirms each refusal.
  package func authenticate(_ caller: Caller) throws(BrokerError) {
    try access?.answer(.topic, of: caller.identity, from: caller.address).check()
  }

  /// For a stream or a request that has waited, whose caller may have lost the right since. Only a denial is counted.
  package func permitAgain(_ right: Right, on name: String, to caller: Caller) throws(BrokerError) {
    if let end = caller.loginEnd, environment.now >= end {
      throw .unauthenticated("the token has expired; get a new one")
    }
    if !allows(right, on: name, to: caller) { try permit(right, on: name, to: caller) }
  }

  /// For what the caller has not tried to do: nothing is counted or logged.
  package func allows(_ right: Right, on name: String = ACL.clusterName, to caller: Caller) -> Bool {
    allows(right.rule, on: name, to: caller)
  }

  /// The same by rights that this node knew before its restart, as long as it knows no newer ones.
  func allows(_ right: Right, on name: String, to caller: Caller, recalling earlier: PublishedAccess?) -> Bool {
    allows(right.rule, on: name, to: caller, by: published.isKnown ? nil : earlier)
  }

  /// As ``allows(_:on:to:)``, with the reason for people.
  package func explain(_ right: Right, on name: String, to caller: Caller) -> (isAllowed: Bool, reason: String) {
    let isAllowed = allows(right, on: name, to: caller)
    guard let access else { return (isAllowed, "allowed, because the cluster has no access control") }
    guard let identity = caller.identity else { return (isAllowed, "denied, because the user has no name") }
    let rule = right.rule
    let verdict = isAllowed ? "allowed" : "denied"
    if acls(for: rule, on: name, to: caller) == (isAllowed ? .allow : .deny) {
      return (isAllowed, "\(verdict) by an ACL")
    }
    for kind in [rule.kind, .consume, .produce, .admin] where rule.actions.contains(Right.FileActions(kind)) {
      switch kind.verdict(on: identity, by: access.policy?.current, object: rule.object(name), as: rule.objectKind) {
      case .permitted(let decision?), .denied(_, let decision?):
        guard decision.isAllowed == isAllowed, decision.reason != .noLine else { continue }
        return (isAllowed, "\(decision) of the policy file")
      default: continue
      }
    }
    if !isAllowed, isMonitoringDenied(rule, on: name, to: identity) { return (false, "the policy file denies monitor") }
    return (isAllowed, isAllowed ? "allowed by the policy file" : "no ACL and no line of the policy file allows it")
  }

  /// Those of Kafka's operations that the caller is authorized for.
  package func authorized(
    _ operations: [ACL.Operation], on resource: ACL.ResourceType, _ name: String, to caller: Caller
  ) -> [ACL.Operation] {
    operations.filter { allows(Right.Rule(listing: $0, on: resource), on: name, to: caller) }
  }

  /// Whether the caller can have rights that do not come from ACLs.
  package func hasRightsInFile(_ caller: Caller) -> Bool {
    access.map { caller.identity.map($0.mayAllowSomething) ?? false } ?? true
  }

  private func allows(
    _ rule: Right.Rule, on name: String, to caller: Caller, by earlier: PublishedAccess? = nil
  ) -> Bool {
    guard let access else { return true }
    return (earlier != nil || knowsRights(of: caller))
      && access.permits(
        rule, on: rule.object(name), as: rule.objectKind, to: caller.identity,
        acls: acls(for: rule, on: name, to: caller, by: earlier))
  }

  /// The ACLs' verdict. They do not apply to nodes and administrators, and deny a super user nothing, so that no ACL locks those out.
  private func acls(
    for rule: Right.Rule, on name: String, to caller: Caller, by earlier: PublishedAccess? = nil
  ) -> ACL.Permission? {
    guard let acls = (earlier ?? published).acls, let identity = caller.identity, identity.profile == .client
    else { return nil }
    let (user, aliases) = (identity.subject.text, (identity.certificateSubject, identity.javaSubject))
    var host: String? { caller.address.flatMap(ACL.canonicalHost) }
    func permission(to operation: ACL.Operation, on type: ACL.ResourceType) -> ACL.Permission? {
      let found = acls.permission(
        of: user, aliases: aliases, host: host, to: operation, on: type, type == .cluster ? ACL.clusterName : name)
      return found == .deny && access?.isSuperUser(identity) == true ? nil : found
    }
    // A denial of `monitor` wins over an ACL that only shows. A client that reads or writes still needs to see.
    if isMonitoringDenied(rule, on: name, to: identity), permission(to: rule.operation, on: rule.resource) != .deny,
      rule.resource == .cluster
        || ![.read, .write].contains(where: { permission(to: $0, on: rule.resource) == .allow })
    {
      return nil
    }
    switch rule.alternative {
    case .onCluster(let operation) where permission(to: operation, on: .cluster) == .allow: return .allow
    case .writeToAnyTopic where acls.allowsOnAny(.topic, .write, to: user, aliases: aliases, host: host): return .allow
    // A denial on the topic still holds for a caller whom only the policy file allows.
    case .onlyAlterCluster:
      return permission(to: .alter, on: .cluster)
        ?? (permission(to: rule.operation, on: rule.resource) == .deny ? .deny : nil)
    default: return permission(to: rule.operation, on: rule.resource)
    }
  }

  private func isMonitoringDenied(_ rule: Right.Rule, on name: String, to identity: Identity) -> Bool {
    rule.actions.contains(.monitor)
      && access?.policy?.current.denies(identity.subject, rule.object(name), .monitor) == true
  }

  /// Why the certificate of a caller is no longer accepted, which is counted; nil if it is.
  package func revocation(of identity: Identity) -> String? { access?.revocation(of: identity) }

  /// Why a user cannot get a password in the log; nil if it can. That password would outlive the user.
  func refusal(ofPasswordFor user: String) -> AccessRefusal? {
    guard access?.validCertificates?.contents.isManaged(user) == true else { return nil }
    return .invalid(
      "user \"\(user)\" is managed by \(ValidCertificates.fileName), and cannot have a password in the log: for a ProgLogUser, "
        + "set spec.authentication to Password, and use the key password of its Secret")
  }

  /// Whether a user is gone, so that a password that it still has in the log must not work.
  package func isWithdrawn(user: String) -> Bool { access?.validCertificates?.contents.isWithdrawn(user) ?? false }

  // MARK: Limits

  /// Counts bytes of records that are about to be served. Throws if the caller is too far over a limit or a quota to be served.
  ///
  /// - Returns: how long the caller has to wait, after its answer is ready, until it may ask for more.
  func charge(
    _ direction: UsageMeter.Direction, bytes: Int, on topic: String, to caller: Caller
  ) throws(BrokerError) -> TimeAmount {
    guard let use = use(direction, of: topic, by: caller) else { return .zero }
    do throws(UsageRefusal) { return try meter.charge(use, bytes: bytes, now: environment.now) } catch {
      throw refuse(use, error)
    }
  }

  /// Counts bytes however far the caller is over its limits.
  ///
  /// - Returns: how long the caller has to wait, after its answer is ready, until it may ask for more.
  package func count(_ direction: UsageMeter.Direction, bytes: Int, on topic: String, to caller: Caller) -> TimeAmount {
    use(direction, of: topic, by: caller).map { meter.count($0, bytes: bytes, now: environment.now) } ?? .zero
  }

  /// Throws if the caller is too far over a limit to be served.
  ///
  /// - Parameter withQuota: false: only the limits of the file count.
  package func checkUsage(
    _ direction: UsageMeter.Direction, on topic: String, by caller: Caller, withQuota: Bool = true
  ) throws(BrokerError) {
    guard var use = use(direction, of: topic, by: caller) else { return }
    if !withQuota { use.quota = nil }
    do throws(UsageRefusal) { try meter.check(use, now: environment.now) } catch { throw refuse(use, error) }
  }

  /// Names the team that the limits give a topic to. A topic without one stands for itself.
  package func team(of topic: String) -> String {
    "\(limiter?.file.contents.team(of: topic, user: nil) ?? .topics(topic))"
  }

  /// The team that the limits give a topic to, or else the caller's user.
  package func team(of topic: String, usedBy caller: Caller) -> UsageScope? {
    (limiter?.file.contents ?? UsageLimits()).team(of: topic, user: caller.user)
  }

  /// The most bytes that one answer should bring the caller, so that it does not wait for long afterwards.
  package func readAllowance(on topic: String, to caller: Caller) -> Int {
    use(.consume, of: topic, by: caller).map(meter.allowance) ?? .max
  }

  private func refuse(_ use: SharedUsageMeter.Use, _ refusal: UsageRefusal) -> BrokerError {
    report(.quota, on: use.topic)
    return .overLimit(refusal)
  }

  /// nil: nothing limits it.
  private func use(_ direction: UsageMeter.Direction, of topic: String, by caller: Caller) -> SharedUsageMeter.Use? {
    let quota = published.hasQuotas ? published.table.flatMap { ClientQuota(direction, of: caller, in: $0) } : nil
    guard limiter != nil || quota != nil else { return nil }
    return SharedUsageMeter.Use(
      direction: direction, topic: topic, user: caller.user, limits: limiter?.file.contents, quota: quota)
  }

  // MARK: What callers are told

  /// With the leader's address as the caller can use it, and without the suggestion of a topic that it may not see.
  package func tailor(_ error: BrokerError, to caller: Caller) -> BrokerError {
    switch error {
    case .notWritten(let error): .notWritten(error.addressed(by: addresses, for: caller.authority))
    case .topic(.unknownName(let name, let nearest?)) where !allows(.seeTopic, on: nearest.rawValue, to: caller):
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

extension AccessControl.Answer {
  fileprivate func check() throws(BrokerError) {
    switch self {
    case .permitted: return
    case .unauthenticated(let reason): throw .unauthenticated(reason)
    case .denied(let refusal): throw .denied(refusal)
    case .unknown: throw .noAccessRule
    }
  }
}
