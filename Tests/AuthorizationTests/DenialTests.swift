import Authorization
import Testing

@Suite("Authorization: a denial covers what its author can have meant")
struct DenialTests {
  private static let usual = #"(r.obj == p.obj || p.obj != "*" && keyMatch(r.obj, p.obj))"#
  private static let priority = "priority(p.eft) || deny"
  private static let requests: [(name: String, object: Object, action: Action, kind: ObjectKind)] = [
    ("read", Object(named: "shop/a"), .consume, .topic), ("write", Object(named: "shop/a"), .produce, .topic),
    ("join", Object(named: "shop/a"), .consume, .group), ("purge", Object(named: "shop/a"), .admin, .group),
    ("transact", Object(named: "shop/a"), .produce, .transactionalID),
    ("read-log", Object(named: "log"), .consume, .topic), ("trim-log", Object(named: "log"), .admin, .topic),
    ("join-log", Object(named: "log"), .consume, .group), ("join-*", Object(named: "*"), .consume, .group),
    ("cluster", .log, .admin, .topic),
  ]
  private static let everything = requests.map(\.name).joined(separator: " ")
  private static let grants =
    ["*", "shop/a"].flatMap { name in Action.known.map { "p, staff, \(name), \($0), allow\n" } }.joined()
    + "g, eve, staff\ng, ann, staff\ng, eve, team-a\ng, team-a, staff\n"

  private func policy(
    _ lines: String, objects: String = usual, effect: String = Models.allowAndNoDeny, more: String = ""
  ) throws -> AccessPolicy {
    let matcher = "g(r.sub, p.sub) && \(objects) && r.act == p.act\(more)"
    return try AccessPolicy(
      model: Models.text(policy: "sub, obj, act, eft", roles: true, effect: effect, matcher: matcher), policy: lines)
  }

  private func refused(_ user: String, by policy: AccessPolicy) -> String {
    Self.requests.filter {
      !policy.decide(subject: Subject(user), object: $0.object, action: $0.action, kind: $0.kind).isAllowed
    }.map(\.name).joined(separator: " ")
  }

  @Test(
    "under every model",
    arguments: [
      ("eve, *, consume", "read join purge read-log join-log join-*"), ("eve, **, produce", "write transact"),
      ("eve, *, admin", "purge trim-log cluster"), ("eve, *, *", everything),
      ("eve, log, consume", "read-log join-log"), ("eve, l*, admin", "trim-log"),
      ("eve, log, consume-group", "join-log"), ("eve, *, consume-topic", "read read-log"),
      ("eve, shop*, admin-group", "purge"), ("eve, shop/a, *-transaction", "transact"),
      ("eve, shop/a, Read", "read write join purge transact"), ("e*, shop/a, admin", "purge"),
      ("team-*, shop/a, admin", "purge"), ("\" eve\", shop/a, admin", "purge"), ("eve, *, monitor", ""),
    ])
  func covers(denial: String, expected: String) throws {
    for objects in [
      Self.usual, "r.obj == p.obj", "keyMatch(r.obj, p.obj)", "globMatch(r.obj, p.obj)", "g(r.obj, p.obj)",
    ] {
      for effect in [
        Models.allowAndNoDeny, "some(where (p.eft == allow))", "!some(where (p.eft == deny))", Self.priority,
      ] {
        let policy = try policy("p, \(denial), deny\n" + Self.grants, objects: objects, effect: effect)
        #expect(refused("eve", by: policy) == expected, "\(objects), \(effect)")
        #expect(refused("ann", by: policy) == "", "\(objects), \(effect)")
      }
    }
  }

  @Test("a permission is read as it was")
  func permissions() throws {
    let lines = ["ann, *, consume", "ann, *, admin", "*, shop/a, consume", "ann, shop/a, *", "bob, log, consume"]
    let policy = try policy(lines.map { "p, \($0), allow\n" }.joined() + "p, eve, *, *, deny")
    #expect(refused("ann", by: policy) == "read write join purge transact")
    #expect(refused("bob", by: policy) == Self.everything)
  }

  @Test("the subject * is everybody, but for earlier lines and the matcher's exceptions")
  func everybody() throws {
    let denial = "p, *, *, *, deny\n"
    let closed = try policy(Self.grants + denial)
    #expect(refused("ann", by: closed) == Self.everything && !closed.mayAllow(Subject("ann")))
    #expect(!closed.letsMonitor(Subject("ann"), Object("shop/a")) && !closed.namesAsAdministrator(Subject("ann")))
    let ordered = try policy("p, ann, shop/a, produce, allow\n" + denial, effect: Self.priority)
    #expect(!refused("ann", by: ordered).contains("write") && ordered.mayAllow(Subject("ann")))
    let excepted = try policy(Self.grants + denial, more: " && !(r.sub == 'ann' && p.eft == 'deny')")
    #expect(refused("ann", by: excepted) == "" && refused("eve", by: excepted) == Self.everything)
  }

  @Test("the explanation names the line as it is written, and how it was read")
  func explanation() throws {
    let policy = try policy("p, team-*, *, consume, deny\n" + Self.grants)
    let explanation = policy.explain("eve", "shop/a", "admin-group")
    #expect(policy.warnings == [])
    #expect(explanation.decidingLine?.text == "p, team-*, *, consume, deny")
    #expect(explanation.decidingLine?.reasons.contains("in a denial: 'shop/a' matches '*'") == true)
    #expect(explanation.roles.map(\.names) == [["eve", "team-a"]])
  }

  @Test("a denial that the matcher cannot apply is refused, unless it is another system's")
  func withoutEffect() {
    func refusal(_ fields: String, _ matcher: String, _ line: String) -> String? {
      problem(model: Models.text(policy: fields, effect: Models.allowAndNoDeny, matcher: matcher), policy: line)
    }
    let same = "r.sub == p.sub && r.obj == p.obj && r.act == p.act"
    for matcher in ["r.sub != 'nobody'", same + " && r.act != 'admin'"] {
      #expect(
        refusal("sub, obj, act, eft", matcher, "p, eve, a, admin, deny")?.contains("denies nobody anything") == true)
    }
    #expect(refusal("app, sub, obj, act, eft", same + " && p.app == 'log'", "p, web, eve, a, admin, deny") == nil)
  }
}
