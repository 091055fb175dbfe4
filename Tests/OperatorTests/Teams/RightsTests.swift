import Authorization
import Certificates
import FoundationEssentials
import KubernetesClient
import Synchronization
import Testing
import X509
import Yams

@testable import Operator

/// Tests the permissions of ProgLogUsers under a log's grants, and how long they last.
@Suite struct RightsTests {
  private let cluster = InMemoryCluster()
  private let subject: OperatorUnderTest

  init() {
    var capabilities = Capabilities()
    capabilities.hasTeams = true
    subject = OperatorUnderTest(cluster, capabilities: capabilities)
    apply()
  }

  private func apply(_ spec: JSONValue = [:], grants: [(String, String)] = [("shop", "shop.")]) {
    let list = JSONValue.array(grants.map { ["namespace": .string($0.0), "prefix": .string($0.1)] })
    cluster.apply(spec: JSONValue.object(["tls": ["mode": "Managed"], "grants": list]).merging(spec))
  }

  /// - Parameter skew: how far the API server's clock is ahead of the operator's, in seconds.
  private func makeUser(_ name: String, in namespace: String = "shop", skew: Int64 = 0, _ rules: JSONValue) {
    let time = cluster.time.withLock { $0 } + skew
    cluster.edit(.progLogUser, name, in: namespace) {
      $0["metadata"]?["creationTimestamp"] = .string(OperatorClock { time }.text())
      $0["spec"] = ["log": ["name": "log", "namespace": "default"], "rules": rules]
    }
  }

  private func settle() async throws { try #require(try await subject.settle()) }

  /// One pass, without the controllers and the servers' elections.
  private func pass(after seconds: Int64) async throws {
    cluster.time.withLock { $0 += seconds }
    subject.sync()
    try await subject.reconcile()
  }

  private func ready(_ name: String, in namespace: String = "shop", _ field: String = "reason") -> String {
    cluster[.progLogUser, name, in: namespace]?.condition("Ready")?[field]?.string ?? ""
  }

  private func file(_ name: String) -> String {
    cluster[.configMap, "log-config"]?.content["data"]?[name]?.string ?? ""
  }

  private func may(
    _ user: String, _ action: Authorization.Action, _ name: String, _ kind: ObjectKind = .topic
  ) throws -> Bool {
    let policy = try AccessPolicy(
      model: SourceFile(name: "model", text: file("acl-model.conf")),
      policy: SourceFile(name: "policy", text: file("acl-policy.csv")))
    #expect(policy.warnings == [])
    return policy.decide(subject: Subject(user), object: Object(named: name), action: action, kind: kind).isAllowed
  }

  @Test("a denial wins over the user's rules and the log's, also where grants overlap", arguments: [false, true])
  func denials(overlap: Bool) async throws {
    let rule: JSONValue = ["subject": "shop/till", "object": "shop.cards", "actions": ["consume"]]
    apply(["acl": ["rules": [rule]]], grants: [("shop", "shop.")] + (overlap ? [("floor", "shop.floor.")] : []))
    makeUser("till", [["topics": ["shop.*"], "groups": ["shop.till"]]])
    cluster.edit(.progLogUser, "till", in: "shop") {
      $0["spec"]?["deny"] = [["topics": ["shop.cards"]], ["topics": ["shop.audit*"], "actions": ["produce"]]]
    }
    try await settle()
    let allowed = try ["shop.orders", "shop.cards", "shop.audit.1"].map { name in
      try [Authorization.Action.produce, .consume].map { try may("shop/till", $0, name) }
    }
    #expect(allowed == [[true, true], [false, false], [false, true]])
  }

  @Test("a denial of the topic log denies no other, and is written so that servers of 0.6.0 follow it")
  func deniedLog() async throws {
    makeUser("all", in: "default", [["topics": ["*"]]])
    cluster.edit(.progLogUser, "all", in: "default") { $0["spec"]?["deny"] = [["topics": ["log"]]] }
    try await settle()
    #expect(try !may("default/all", .consume, "log") && may("default/all", .consume, "orders"))
    // They know the topic only as `*`.
    #expect(try !may("default/all", .consume, "*"))
  }

  @Test("a user that does more than read controls its own groups, and no topic by that")
  func groupControl() async throws {
    let guest: JSONValue = ["subject": "shop/till", "object": "shop.floor.a", "actions": ["consume"]]
    apply(
      ["acl": ["rules": [guest]]], grants: [("shop", "shop."), ("floor", "shop.floor."), ("shop", "shop.floor.sales.")])
    makeUser("till", [["topics": ["shop.orders"]]])
    makeUser("named", [["topics": ["shop.*"], "groups": ["shop.mail"]]])
    makeUser("reader", [["topics": ["shop.*"], "actions": ["consume"]]])
    makeUser("worker", [["topics": ["shop.*"], "groups": ["shop.mail"], "actions": ["consume"]]])
    makeUser("writer", [["topics": ["shop.*"], "actions": ["produce"]]])
    try await settle()
    let names = ["shop.mail", "shop.orders", "shop.floor.a", "shop.floor.sales.a", "pay.a"]
    let controlled = [
      "till": ["shop.mail", "shop.orders", "shop.floor.sales.a"], "named": ["shop.mail"], "reader": [], "worker": [],
      "writer": [],
    ]
    for (user, groups) in controlled {
      #expect(try names.filter { try may("shop/\(user)", .admin, $0, .group) } == groups, "\(user)")
      #expect(try names.filter { try may("shop/\(user)", .admin, $0) } == [], "\(user)")
    }
  }

  // MARK: Certificates

  private func certificate(_ secret: String, in namespace: String = "shop") throws -> CertificateIdentity {
    try KeyPair(SecretContents(cluster[.secret, secret, in: namespace]), certificate: "tls.crt", key: "tls.key")
      .identity()
  }

  /// As docs/operating/security.md says that logd reads the file.
  private func isAccepted(_ certificate: CertificateIdentity) throws -> Bool {
    let subjects = try #require(try Yams.compose(yaml: file("valid-certificates.yaml"))?["subjects"])
    let name = try #require(certificate.commonName)
    let rule = (subjects[name] ?? (name.contains("/") ? subjects["*/*"] : nil))?.scalar?.string ?? "all"
    guard let from = OperatorClock.seconds(of: rule) else { return rule == "all" }
    return certificate.notBefore >= Date(seconds: from)
  }

  @Test("a namespace without a grant gets no certificate, and one that it has stops working")
  func withoutGrant() async throws {
    makeUser("spy", in: "other", [])
    makeUser("till", [])
    try await settle()
    #expect(ready("spy", in: "other") == "NotGranted" && cluster[.secret, "spy", in: "other"] == nil)
    let till = try certificate("till")
    #expect(try isAccepted(till))
    apply(grants: [])
    try await settle()
    #expect(try ready("till") == "NotGranted" && !isAccepted(till))
  }

  @Test("a deleted user's certificate stays refused when the user is made again", arguments: [false, true])
  func deletedUser(hasOwnRules: Bool) async throws {
    cluster.edit(.configMap, "rules") {
      $0["data"] = ["model.conf": .string(AccessRules.plainModel), "policy.csv": "p, shop/till, *, produce\n"]
    }
    if hasOwnRules { apply(["acl": ["configMap": "rules"]]) }
    makeUser("till", [["topics": ["shop.*"]]])
    try await settle()
    let first = try certificate("till")
    cluster.remove(.progLogUser, "till", in: "shop")
    try await settle()
    #expect(try !isAccepted(first) && !file("valid-certificates.yaml").contains("till"))

    makeUser("till", [["topics": ["shop.*"]]])
    try await settle()
    let second = try certificate("till")
    #expect(try !isAccepted(first) && isAccepted(second))

    // The operator never sees it gone, and the old Secret is still there.
    cluster.remove(.progLogUser, "till", in: "shop")
    makeUser("till", [["topics": ["shop.*"]]])
    try await pass(after: 1)
    #expect(try !isAccepted(second))
    try await settle()
    #expect(try !isAccepted(second) && isAccepted(certificate("till")))
  }

  @Test(
    "a new certificate leaves the previous one valid, whatever the API server's clock says",
    arguments: [Int64(0), 3600])
  func renewal(skew: Int64) async throws {
    makeUser("till", skew: skew, [["topics": ["shop.*"]]])
    try await settle()
    let first = try certificate("till")
    cluster.annotate(Names.rollAuthorityAnnotation, "1")
    try await settle()
    let second = try certificate("till")
    #expect(try first.notBefore < second.notBefore && isAccepted(first) && isAccepted(second))
  }

  @Test("certificates from before the file existed stay valid, also those that were replaced")
  func upgrade() async throws {
    apply(["users": [["name": "alice"]]])
    makeUser("till", [["topics": ["shop.*"]]])
    try await settle()
    let issued = [try certificate("till"), try certificate("log-user-alice", in: "default")]
    cluster.annotate(Names.rollAuthorityAnnotation, "1")
    try await settle()
    cluster.edit(.configMap, "log-config") { $0["data"]?["valid-certificates.yaml"] = nil }
    try await settle()
    #expect(try issued.allSatisfy(isAccepted))
  }

  @Test("the certificate of a user that has left spec.users stays refused when the name comes back")
  func listedUser() async throws {
    apply(["users": [["name": "alice"]]])
    try await settle()
    let first = try certificate("log-user-alice", in: "default")
    #expect(try isAccepted(first))
    apply()
    try await settle()
    #expect(try !isAccepted(first))
    // A server or the operator may have the same name.
    #expect(file("valid-certificates.yaml").contains("  \"admin:*\": all\n  \"node:*\": all\n"))
    apply(["users": [["name": "alice"]]])
    try await settle()
    #expect(try !isAccepted(first) && isAccepted(certificate("log-user-alice", in: "default")))
  }

  @Test("only the most recently removed names are remembered")
  func boundedMemory() async throws {
    try await settle()
    let lines = (0...CertificateValidity.mostRemoved).map { number in
      "  \"u\(number)\": \(DateText.text(Date(seconds: Int64(number)))) # removed\n"
    }
    cluster.edit(.configMap, "log-config") { $0["data"]?["valid-certificates.yaml"] = .string(lines.joined()) }
    try await pass(after: 1)
    let text = file("valid-certificates.yaml")
    #expect(!text.contains("\"u0\"") && text.contains("\"u1\""))
  }

  // MARK: Overlapping grants

  @Test("a name belongs to the longest prefix, and the log's status says so")
  func longestPrefix() async throws {
    let audit: JSONValue = ["subject": "shop/till", "object": "shopfloor.shifts", "actions": ["consume"]]
    let denial: JSONValue = ["subject": "shop/till", "object": "shop.secret", "actions": ["consume"], "effect": "Deny"]
    let wide: JSONValue = ["subject": "shop/till", "object": "shop.s*", "actions": ["consume"]]
    apply(
      ["acl": ["rules": [audit, wide, denial]]],
      grants: [("shop", "shop"), ("floor", "shopfloor."), ("shop", "shopfloor.sales.")])
    makeUser("till", [["topics": ["shop*"], "actions": ["produce", "consume", "admin", "monitor"]]])
    makeUser("reader", [["topics": ["shop.orders"], "actions": ["consume"]]])
    makeUser("thief", [["topics": ["shopfloor.wages"]]])
    makeUser("clock", in: "floor", [["topics": ["shopfloor.*"]]])
    try await settle()
    for action in Authorization.Action.known {
      #expect(try may("shop/till", action, "shop.orders") && may("shop/till", action, "shopfloor.sales.eu"))
      #expect(try !may("shop/till", action, "shopfloor.wages"))
    }
    #expect(try may("floor/clock", .produce, "shopfloor.wages") && !may("floor/clock", .produce, "shopfloor.sales.eu"))
    #expect(try may("shop/reader", .consume, "shopfloor.sales.g", .group))
    #expect(try !may("shop/reader", .consume, "shopfloor.g", .group))
    #expect(try may("shop/till", .consume, "shopfloor.shifts") && !may("shop/till", .consume, "shop.secret"))
    #expect(ready("thief") == "NotGranted" && ready("thief", "message").contains("longer prefix 'shopfloor.'"))
    #expect(
      cluster.condition("GrantsOverlap").message?
        .hasPrefix("names that begin with 'shopfloor.' belong to floor, not to shop with 'shop'; ") == true)
    #expect(file("limits.yaml").contains("  \"shopfloor.*\": !separate {}\n"))
    #expect(cluster.condition("Ready").reason == "Serving")

    apply(grants: [("shop", "shop"), ("shop", "shopfloor.")])
    try await settle()
    #expect(cluster.condition("GrantsOverlap").status == nil && !file("limits.yaml").contains("separate"))
    #expect(try may("shop/till", .admin, "shopfloor.wages"))
  }

  @Test("a prefix that is granted twice is shared")
  func sharedPrefix() async throws {
    apply(grants: [("shop", "shop."), ("shop", "shop.public."), ("web", "shop.public.")])
    makeUser("till", [["topics": ["shop.*"]]])
    makeUser("page", in: "web", [["topics": ["shop.public.*"]]])
    try await settle()
    #expect(try may("shop/till", .produce, "shop.public.a") && may("web/page", .consume, "shop.public.a"))
    #expect(cluster.condition("GrantsOverlap").message?.hasPrefix("shop and web share 'shop.public.'") == true)
  }

  @Test("one team's rules do not displace another's, and may use what the others leave")
  func budget() async throws {
    apply(grants: [("big", "big."), ("shop", "shop.")])
    // 64 topics with two actions take about 16 KiB, so 50 such users are more than all may have.
    let topics = JSONValue.array((0..<64).map { .string("big.\($0).\(String(repeating: "x", count: 90))") })
    for number in 10..<60 { makeUser("u\(number)", in: "big", [["topics": topics]]) }
    makeUser(
      "till", skew: 1,
      [["topics": .array((0..<64).map { .string("shop.\($0).\(String(repeating: "x", count: 200))") })]])
    let teams = try #require(try await subject.assessment.valid).situation.builder.inputs.teams
    #expect(teams.accepted.contains { $0.subject == "shop/till" })
    #expect((30..<50).contains(teams.accepted.count) && teams.refused.values.allSatisfy { $0.reason == .tooManyRules })
    #expect(
      AccessRules(rules: [], users: [], teamUsers: teams.accepted, header: "").policy.utf8.count <= RuleBudget.total)
  }

  @Test(
    "sizes are read as Kubernetes and logd write them",
    arguments: [
      ("10MiB", 10_485_760), ("10Mi", 10_485_760), ("1.5G", 1_500_000_000), ("500 KB", 500_000), ("2k", 2000),
      ("0.1Ki", 102), ("7", 7), ("0", nil), ("2Pi", nil), ("9999999999999999PiB", nil),
    ] as [(String, Int64?)])
  func sizes(text: String, bytes: Int64?) throws {
    let reader = try SpecReader(["size": .string(text)], at: "spec")
    #expect((try? reader.byteCount("size", in: 1...(1 << 50))) == bytes)
  }

  // MARK: Groups and transactional IDs

  @Test("without the fields, a user has the groups or transactional IDs under its prefix, and no topics by them")
  func defaults() async throws {
    apply(grants: [("shop", "shop."), ("shop", "pay.")])
    makeUser("reader", [["topics": ["shop.orders"], "actions": ["consume"]]])
    makeUser("writer", [["topics": ["shop.orders"], "actions": ["produce"]]])
    try await settle()
    #expect(try may("shop/reader", .consume, "shop.billing", .group) && !may("shop/reader", .consume, "shop.billing"))
    #expect(try !may("shop/reader", .consume, "pay.g", .group) && !may("shop/writer", .consume, "shop.g", .group))
    #expect(try may("shop/writer", .produce, "shop.t", .transactionalID) && !may("shop/writer", .produce, "shop.t"))
    #expect(try !may("shop/reader", .produce, "shop.t", .transactionalID))
    #expect(file("acl-policy.csv").contains("p, shop/reader, shop.orders, consume, allow\n"), "for earlier servers")
  }

  @Test("with the fields, a user has exactly those, and they must be granted")
  func named() async throws {
    makeUser("till", [["topics": ["shop.*"], "groups": ["shop.till-*"], "transactionalIDs": []]])
    makeUser("groups", [["topics": ["shop.*"], "groups": ["pay.*"]]])
    makeUser("ids", [["topics": ["shop.*"], "transactionalIDs": ["*"]]])
    try await settle()
    #expect(try may("shop/till", .consume, "shop.a") && may("shop/till", .produce, "shop.a"))
    #expect(try may("shop/till", .consume, "shop.till-1", .group) && !may("shop/till", .consume, "shop.a", .group))
    #expect(try !may("shop/till", .produce, "shop.a", .transactionalID))
    #expect(ready("groups", "message").contains("group 'pay.*'") && ready("ids") == "NotGranted")
  }

  // MARK: Subjects

  private static let subjectGrants: JSONValue = [
    ["namespace": "shop", "prefix": "shop", "subjects": ["com.shop.", "shop.orders"]],
    ["namespace": "floor", "prefix": "floor.", "subjects": ["shopfloor/"]],
  ]

  @Test("a user has the subjects that it names within its grant, and a longer prefix keeps its own")
  func subjects() async throws {
    apply(["schemaRegistry": true, "grants": Self.subjectGrants])
    makeUser("till", [["topics": ["shop*"]], ["subjects": ["com.shop.*"], "actions": ["consume"]]])
    makeUser("clock", in: "floor", [["subjects": ["shopfloor/*"]]])
    cluster.edit(.progLogUser, "clock", in: "floor") {
      $0["spec"]?["deny"] = [["subjects": ["shopfloor/wages.proto"], "actions": ["produce"]]]
    }
    makeUser("thief", [["subjects": ["shopfloor/a.proto"]]])
    makeUser("value", [["subjects": ["shop.orders-value"]]])
    try await settle()
    #expect(ready("till") == "Serving" && ready("clock", in: "floor") == "Serving")
    #expect(try may("shop/till", .consume, "com.shop.Order") && !may("shop/till", .produce, "com.shop.Order"))
    #expect(try may("floor/clock", .produce, "shopfloor/a.proto") && !may("shop/till", .consume, "shopfloor/a.proto"))
    #expect(try !may("floor/clock", .produce, "shopfloor/wages.proto"))
    #expect(ready("thief") == "NotGranted" && ready("thief", "message").contains("subject 'shopfloor/a.proto'"))
    #expect(ready("value") == "InvalidSpec")

    apply(["grants": Self.subjectGrants])
    try await settle()
    #expect(ready("till") == "RegistryUnavailable" && ready("till", "status") == "False")
  }

  @Test("a grant of subjects gives no groups, and no room for topics")
  func onlySubjects() async throws {
    apply(["schemaRegistry": true, "grants": Self.subjectGrants])
    makeUser("till", [["subjects": ["com.shop.*"]]])
    makeUser("topics", [["topics": ["com.shop.*"]]])
    try await settle()
    #expect(try ready("topics") == "NotGranted" && !may("shop/till", .consume, "com.shop.g", .group))
    #expect(file("limits.yaml").hasSuffix("topics:\n  \"com.shop.*\": {partitions: 0}\n"))
  }

  @Test(
    "subjects cannot be granted where they would reach another grant's topics", arguments: ["pa", "pay.", "pay.Card"])
  func overlappingSubjects(prefix: String) {
    let grants: JSONValue = [
      ["namespace": "shop", "prefix": "shop.", "subjects": [.string(prefix)]], ["namespace": "pay", "prefix": "pay."],
    ]
    let error = #expect(throws: InvalidSpec.self) { try ProgLogSpec(of: ProgLogSpecTests.resource(["grants": grants])) }
    #expect(error?.message.contains("overlap the topics 'pay.'") == true)
  }

  // MARK: The log's state

  @Test("a user is not Serving while its log has no pod")
  func noPod() async throws {
    makeUser("till", [["topics": ["shop.*"]]])
    try await pass(after: 1)
    try await pass(after: 1)
    #expect(ready("till") == "LogNotReady" && ready("till", "message").contains("has no running server"))
    try await settle()
    #expect(ready("till") == "Serving")
    apply(["hibernated": true])
    try await settle()
    #expect(ready("till") == "LogNotReady" && ready("till", "message").contains("is hibernated"))
  }

  @Test("an election changes no user's status, and half a minute without a leader does")
  func noLeader() async throws {
    apply(["replicas": 3])
    makeUser("till", [["topics": ["shop.*"]]])
    try await settle()
    let before = cluster[.progLogUser, "till", in: "shop"]
    cluster.annotate(Names.restartAnnotation, "1")
    try await settle()
    cluster.serverState.withLock { $0.group?.leader = nil }
    try await pass(after: 1)
    try await pass(after: Situation.leaderlessGrace - 1)
    #expect(cluster[.progLogUser, "till", in: "shop"] == before)
    try await pass(after: 1)
    #expect(ready("till") == "LogNotReady" && ready("till", "message").contains("has no leader"))
    try await settle()
    #expect(ready("till") == "Serving" && cluster[.progLog, "log"]?.status["leaderlessSince"] == nil)
  }
}
