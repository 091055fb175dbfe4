package import Authorization
import Basics
package import Certificates
package import ConfigFiles
import CoreMetrics
import FoundationEssentials
package import Logging
package import NIOCore
package import ReplicatedState
import Synchronization

/// Who may do what, for every API of a node. Without TLS there is none: nobody shows who they are.
package final class AccessControl: Sendable {
  /// The result of a request's access check.
  package enum Answer: Equatable, Sendable {
    case permitted
    case unauthenticated(String)
    case denied(PermissionDenied)
    /// A request that no table knows is closed to all.
    case unknown
  }

  /// Between lines about denials.
  private static let interval = TimeAmount.seconds(1)

  /// nil: there are no rules, so that none permits anything.
  package let policy: ReloadablePolicy?
  /// nil: every certificate of the CA is accepted.
  package let validCertificates: EditedFile<ValidCertificates>?
  private let subjectSource: SubjectSource
  private let logger: Logger
  private let throttle = Mutex(LogThrottle(interval: AccessControl.interval))
  private let permitted: [RequestKind: Counter]
  private let denied: [RequestKind: Counter]
  private let unauthenticated = Counter(label: "proglog_access_unauthenticated_total")
  private let revoked = Counter(label: "proglog_access_revoked_total")

  package init(policy: ReloadablePolicy?, subject: SubjectSource, logger: Logger) {
    self.policy = policy
    validCertificates = policy.map { ValidCertificates.file(besidePolicy: $0.files.policyPath) }
    subjectSource = subject
    self.logger = logger
    permitted = Self.counters("permitted")
    denied = Self.counters("denied")
  }

  private static func counters(_ decision: String) -> [RequestKind: Counter] {
    Dictionary(
      uniqueKeysWithValues: RequestKind.allCases.map { kind in
        let labels = [("request", "\(kind)"), ("decision", decision)]
        return (kind, Counter(label: "proglog_access_decisions_total", dimensions: labels))
      })
  }

  /// Who the owner of a certificate is to the rules; nil: they cannot know it by any name.
  package func caller(_ certificate: CertificateIdentity) -> Principal? {
    let subject = try? certificate.subject(subjectSource)
    switch certificate.role {
    case .node:
      let identity = Identity(subject: Subject(subject ?? "a node without a name"), profile: .node)
      return identity.map { Principal(identity: $0, nodeName: certificate.commonName) }
    case .admin:
      let name = subject ?? certificate.commonName ?? "an administrator without a name"
      var identity = Identity(subject: Subject(name), profile: .admin)
      identity?.certifiedFrom = Int64(certificate.notBefore.timeIntervalSince1970)
      return identity.map { Principal(identity: $0) }
    case .client, .server:
      var identity = subject.flatMap { Identity(subject: Subject($0), profile: .client) }
      identity?.certifiedFrom = Int64(certificate.notBefore.timeIntervalSince1970)
      identity?.certificateSubject = certificate.distinguishedName
      if !certificate.javaName.utf8.elementsEqual(certificate.distinguishedName.utf8) {
        identity?.javaSubject = certificate.javaName
      }
      return identity.map { Principal(identity: $0) }
    }
  }

  /// Whether one of the rule's actions is allowed. Nothing is counted or logged.
  ///
  /// - Parameter acls: what the ACLs in the log say; nil: nothing.
  func permits(
    _ rule: Right.Rule, on object: Object, as objectKind: ObjectKind, to identity: Identity?, acls: ACL.Permission?
  ) -> Bool {
    guard let identity, validCertificates?.contents.refusal(of: identity) == nil else { return false }
    func permits(_ action: Right.FileActions, _ kind: RequestKind) -> Bool {
      guard rule.actions.contains(action),
        case .permitted = verdict(kind, on: object, as: objectKind, of: identity, acls: acls)
      else { return false }
      return true
    }
    let adminKind = Right.FileActions(rule.kind) == .admin ? rule.kind : .admin
    if permits(.consume, .consume) || permits(.produce, .produce) || permits(.admin, adminKind) { return true }
    guard acls != .deny else { return false }
    if rule.actions.contains(.monitor), policy?.current.letsMonitor(identity.subject, object) == true { return true }
    return rule.actions.contains(.anyLine) && mayAllowSomething(to: identity)
  }

  /// False for a client whose rights, if it has any, come from ACLs alone.
  func mayAllowSomething(to identity: Identity) -> Bool {
    identity.profile != .client || policy?.current.mayAllow(identity.subject) == true
  }

  /// As with Kafka's super users, no ACL denies such a caller anything.
  func isSuperUser(_ identity: Identity) -> Bool {
    policy?.current.namesAsAdministrator(identity.subject) == true
  }

  func countPermitted(_ kind: RequestKind) { permitted[kind]?.increment() }

  /// Why the certificate of a caller is no longer accepted, which is counted; nil if it is.
  func revocation(of identity: Identity) -> String? {
    guard let reason = validCertificates?.contents.refusal(of: identity) else { return nil }
    revoked.increment()
    return reason
  }

  /// Why a node's certificate is no longer accepted; nil if it is, or is not a node's. Its connections are refused, because
  /// what nodes send each other is not checked message by message.
  package func revocation(ofNode certificate: CertificateIdentity) -> String? {
    guard certificate.role == .node, let name = certificate.commonName else { return nil }
    var identity = Identity(subject: Subject(name), profile: .node)
    identity?.certifiedFrom = Int64(certificate.notBefore.timeIntervalSince1970)
    return identity.flatMap { validCertificates?.contents.refusal(of: $0) }
  }

  /// - Parameters:
  ///   - kind: nil: no table knows the request.
  ///   - object: what the request is about; nil: the log as a whole.
  ///   - acls: what the ACLs in the log say; nil: nothing.
  ///   - operation: what they were asked about, for the line about a denial.
  package func answer(
    _ kind: RequestKind?, on object: Object? = nil, as objectKind: ObjectKind = .topic, of identity: Identity?,
    from address: SocketAddress?, acls: ACL.Permission? = nil, operation: ACL.Operation? = nil
  ) -> Answer {
    guard let identity else { return .unauthenticated(refuseNameless()) }
    if let reason = revocation(of: identity) {
      if throttle.withLock({ $0.admit(at: .now()) }) != nil {
        logger.notice("\(reason)", metadata: ["peer": "\(address.map { "\($0)" } ?? "unknown")"])
      }
      return .unauthenticated(reason)
    }
    guard let kind else { return .unknown }
    switch verdict(kind, on: object, as: objectKind, of: identity, acls: acls) {
    case .permitted:
      permitted[kind]?.increment()
      return .permitted
    case .denied(let refusal, let decision):
      denied[kind]?.increment()
      report(refusal, decision, to: identity, acls, operation, address)
      return .denied(refusal)
    case .unauthenticated: return .unauthenticated("the caller is not authenticated")
    case .unknownMethod: return .unknown
    }
  }

  /// A denial in the files or in the ACLs wins; otherwise a permission in either suffices.
  private func verdict(
    _ kind: RequestKind, on object: Object?, as objectKind: ObjectKind, of identity: Identity, acls: ACL.Permission?
  ) -> MethodPermissions.Verdict {
    let files = kind.verdict(on: identity, by: policy?.current, object: object, as: objectKind)
    switch (acls, files, kind.requirement) {
    case (.deny, .permitted, .permission(_, let action)), (.deny, .permitted, .nodeOrPermission(_, let action)):
      return .denied(PermissionDenied(subject: identity.subject, object: object ?? .log, action: action), nil)
    case (.allow, .denied(_, let decision), _) where decision?.reason ?? .noLine == .noLine: return .permitted(nil)
    default: return files
    }
  }

  /// - Returns: why.
  private func refuseNameless() -> String {
    unauthenticated.increment()
    let name = subjectSource == .uri ? "URI" : "common name"
    return "the certificate has no \(name) that identifies its owner in the rules"
  }

  private func report(
    _ refusal: PermissionDenied, _ decision: Decision?, to identity: Identity, _ acls: ACL.Permission?,
    _ operation: ACL.Operation?, _ address: SocketAddress?
  ) {
    guard let leftOut = throttle.withLock({ $0.admit(at: .now()) }) else { return }
    var metadata: Logger.Metadata = [
      "subject": "\(refusal.subject)", "action": "\(refusal.action)", "object": "\(refusal.object)",
      "peer": "\(address.map { "\($0)" } ?? "unknown")", "why": "\(decision.map { "\($0)" } ?? "there are no rules")",
    ]
    if acls == .deny { metadata["why"] = "denied by an ACL" }
    metadata["operation"] = operation.map { "\($0)" }
    if operation != nil {
      let names = [identity.subject.text, identity.certificateSubject, identity.javaSubject].compactMap(\.self)
      metadata["principals"] = "\(names.map { ACL.userPrefix + $0 }.joined(separator: " or "))"
    }
    if leftOut > 0 { metadata["left_out"] = "\(leftOut)" }
    logger.notice("permission denied", metadata: metadata)
  }
}

/// The source of the name that identifies a client in the access rules.
package enum AccessSubject: String, CaseIterable, Sendable {
  /// The common name of its certificate.
  case commonName = "cn"
  /// The first URI among the other names of its certificate.
  case uri
}

/// Where the rules of who may do what are.
package struct AccessFiles: Hashable, Sendable {
  /// casbin's model.conf.
  package var model: String
  /// casbin's policy.csv.
  package var policy: String

  package init(model: String, policy: String) {
    self.model = model
    self.policy = policy
  }
}

extension AccessPolicy {
  /// Tells of lines that are in force and probably do not do what their author believes.
  package func report(to logger: Logger) {
    for warning in warnings {
      logger.warning("a rule may not work as intended", metadata: ["rule": "\(warning)"])
    }
  }
}
