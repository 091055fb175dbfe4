import Authorization
import Certificates
import Foundation
import Logging
import TestSupport
import Testing

@testable import Broker
@testable import LogFormat
@testable import ReplicatedState

@Suite struct GateTests {
  private static let model = """
    [request_definition]
    r = sub, obj, act
    [policy_definition]
    p = sub, obj, act
    [policy_effect]
    e = some(where (p.eft == allow))
    [matchers]
    m = r.sub == p.sub && r.obj == p.obj && r.act == p.act

    """
  private static let policy = """
    p, root, *, admin
    p, root, orders, consume
    p, watcher, *, monitor
    p, team, orders, monitor
    p, writer, orders, produce

    """

  /// The rights that the user has, those to a name for "orders".
  private func rights(of user: String, javaSubject: String? = nil, _ acls: [ACL] = []) throws -> Set<Right> {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let files = PolicyFiles(modelPath: directory.file("model.conf"), policyPath: directory.file("policy.csv"))
    try Self.model.write(toFile: files.modelPath, atomically: true, encoding: .utf8)
    try Self.policy.write(toFile: files.policyPath, atomically: true, encoding: .utf8)
    let gate = Gate(access: AccessControl(policy: try ReloadablePolicy(files), subject: .commonName, logger: .silent))
    var table = AccessTable()
    table.apply(AccessChanges(acls.map { .addACL($0) }))
    gate.publish(table)
    var identity = Identity(subject: Subject(user), profile: .client)
    identity?.javaSubject = javaSubject
    let caller = Caller(identity: identity, address: nil)
    let allowed = Right.allCases.filter { gate.allows($0, on: "orders", to: caller) }
    #expect(allowed == Right.allCases.filter { (try? gate.permit($0, on: "orders", to: caller)) != nil })
    return Set(allowed)
  }

  private static func acl(
    _ permission: ACL.Permission, _ operation: ACL.Operation, on type: ACL.ResourceType, _ name: String = "*",
    _ pattern: ACL.PatternType = .literal, for user: String = "*"
  ) -> ACL {
    ACL(permission, principal: "User:\(user)", operation, on: type, type == .cluster ? ACL.clusterName : name, pattern)
  }

  private static let ofAnyLine: Set<Right> = [
    .findGroupCoordinator, .findTransactionCoordinator, .produceIdempotently, .seeReplicas, .seeBrokerSettings,
  ]
  private static let looking: Set<Right> = [
    .seeTopic, .seeOffsets, .seeEpochs, .seeTopicSettings, .seeGroup, .seeGroupSettings, .seeTransactionalID,
  ]

  @Test func `A user that neither a line nor an ACL names has no right`() throws {
    #expect(try rights(of: "nobody") == [])
    #expect(try rights(of: "orders") == [])
    #expect(try rights(of: "writer").isSuperset(of: Self.ofAnyLine))
  }

  @Test func `The action monitor only looks`() throws {
    #expect(
      try rights(of: "watcher") == Self.ofAnyLine.union(Self.looking).union([.monitorCluster, .seeQuotas, .seeFiles]))
    #expect(try rights(of: "team") == Self.ofAnyLine.union(Self.looking))
    #expect(try !rights(of: "watcher", [Self.acl(.deny, .all, on: .topic)]).contains(.seeTopic))
  }

  @Test func `No ACL denies the administrator of the policy file anything`() throws {
    let denials = [ACL.ResourceType.cluster, .topic, .group, .transactionalID].map { Self.acl(.deny, .all, on: $0) }
    #expect(try rights(of: "root", denials) == rights(of: "root"))
    #expect(try rights(of: "root").isSuperset(of: [.administerCluster, .readTopic]))
    #expect(try rights(of: "writer", denials) == [])
  }

  @Test(arguments: [false, true])
  func `The wildcards that admit anonymous clients are named, and no other rules`(hasPatterns: Bool) throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let files = PolicyFiles(modelPath: directory.file("model.conf"), policyPath: directory.file("policy.csv"))
    let model = hasPatterns ? Self.model.replacing("r.sub == p.sub", with: "keyMatch(r.sub, p.sub)") : Self.model
    try model.write(toFile: files.modelPath, atomically: true, encoding: .utf8)
    try "p, ANONYMOUS, a, consume\np, *, b, produce\np, team-*, c, consume\n"
      .write(toFile: files.policyPath, atomically: true, encoding: .utf8)
    let gate = Gate(access: AccessControl(policy: try ReloadablePolicy(files), subject: .commonName, logger: .silent))
    let acls = [
      Self.acl(.allow, .read, on: .topic, "d"), Self.acl(.deny, .read, on: .topic, "e"),
      Self.acl(.allow, .read, on: .topic, "f", for: "ANONYMOUS"),
    ]
    var table = AccessTable()
    table.apply(AccessChanges(acls.map { .addACL($0) }))
    gate.publish(table)
    let ofFile = hasPatterns ? ["the model", "allowed by line 2 of the policy file"] : []
    #expect(gate.wildcardsAdmittingAnonymous.map { String($0.prefix { $0 != "," }) } == ofFile + ["ACL: \(acls[0])"])
  }

  @Test func `A line for everybody makes nobody a super user`() throws {
    let model = Self.model.replacing("r.sub == p.sub", with: "keyMatch(r.sub, p.sub)")
    let policy = try AccessPolicy(
      model: SourceFile(name: "model", text: model),
      policy: SourceFile(name: "policy", text: "p, root, *, admin\np, *, *, admin\n"))
    #expect(policy.decide(subject: Subject("ann"), object: .log, action: .admin).isAllowed)
    #expect(["root", "ann"].map { policy.namesAsAdministrator(Subject($0)) } == [true, false])
  }

  @Test func `All on the cluster creates, deletes and places topics, and restores none`() throws {
    let rights = try rights(of: "ann", [Self.acl(.allow, .all, on: .cluster), Self.acl(.deny, .all, on: .topic)])
    #expect(
      Set(rights.filter { $0.rule.resource != .cluster }) == [
        .createTopic, .createTopicOnFirstUse, .deleteTopic, .placeTopic, .seeEpochs,
      ])
    #expect(Right.allCases.filter { $0.rule.resource == .cluster }.allSatisfy(rights.contains))
    #expect(try !self.rights(of: "ann", [Self.acl(.allow, .all, on: .topic)]).contains(.placeTopic))
  }

  @Test(arguments: [
    ("shop.", ACL.PatternType.literal, true), ("shop.a", .prefixed, true), ("shop", .prefixed, false),
    ("*", .literal, false),
  ])
  func `A producer gets an ID unless denials cover all that it may write`(
    denied: String, pattern: ACL.PatternType, isAllowed: Bool
  ) throws {
    let acls = [
      Self.acl(.allow, .write, on: .topic, "shop.", .prefixed, for: "ann"),
      Self.acl(.deny, .write, on: .topic, denied, pattern),
    ]
    #expect(try rights(of: "ann", acls).contains(.produceIdempotently) == isAllowed)
  }

  @Test func `A denial applies by Java's spelling of the subject`() throws {
    let acls = [Self.acl(.allow, .write, on: .topic), Self.acl(.deny, .write, on: .topic, for: "CN=f,UID=7")]
    #expect(try rights(of: "f", acls).contains(.writeTopic))
    #expect(try !rights(of: "f", javaSubject: "CN=f,UID=7", acls).contains(.writeTopic))
  }
}
