import Authorization
import Testing

/// Topics, groups and transactional IDs are objects too. A line for one draws a warning only if it has no effect, and
/// the advice is safe to follow.
@Suite("Authorization: warnings about objects")
struct ObjectWarningTests {
  private static let equal = "r.obj == p.obj"
  private static let prefixes = #"(r.obj == p.obj || p.obj != "*" && keyMatch(r.obj, p.obj))"#
  private static let keyMatch = "keyMatch(r.obj, p.obj)"
  private static let tests = [equal, prefixes, keyMatch, "globMatch(r.obj, p.obj)", "g(r.obj, p.obj)"]

  private func policy(_ lines: String, by test: String) throws -> AccessPolicy {
    let matcher = "g(r.sub, p.sub) && \(test) && r.act == p.act"
    return try AccessPolicy(
      model: Models.text(policy: "sub, obj, act, eft", roles: true, effect: Models.allowAndNoDeny, matcher: matcher),
      policy: lines)
  }

  private func warnings(_ lines: String, by test: String) throws -> [String] {
    try policy(lines, by: test).warnings.map { "\($0)" }
  }

  @Test("a correct line draws no warning", arguments: tests, ["allow", "deny"])
  func correct(test: String, effect: String) throws {
    let lines = [
      "orders, consume", "orders, produce", "shop/Orders_2-a, admin", "billing team/eu, consume", "tx:1, produce",
      "*, consume", "*, admin",
    ]
    #expect(try warnings(lines.map { "p, ann, \($0), \(effect)\n" }.joined(), by: test) == [])
  }

  @Test("a line for a topic under proglog's model draws no warning")
  func proglog() throws {
    #expect(try AccessPolicy(model: Models.basic, policy: "p, ann, orders, consume").warnings == [])
  }

  @Test("a pattern draws no warning where it is one", arguments: tests[1...3])
  func patterns(test: String) throws {
    let lines = "p, ann, shop.*, admin, allow\np, ann, **, consume, allow\np, eve, log*, produce, deny"
    #expect(try warnings(lines, by: test) == [])
  }

  @Test("a role of objects may have any name")
  func objectRoles() throws {
    #expect(try warnings("p, ann, shop.*, admin, allow\ng, orders, shop.*", by: "g(r.obj, p.obj)") == [])
    #expect(try warnings("p, ann, shop.*, admin, allow", by: "g(r.obj, p.obj)").count == 1)
  }

  @Test("the advice for a pattern under == makes it work, and leaves * the topic log")
  func advisedMatcher() throws {
    let lines = """
      p, eve, shop.*, consume, allow
      p, ann, *, consume, allow
      """
    let warning = try #require(try policy(lines, by: Self.equal).warnings.first).first
    #expect(
      "\(warning)" == "policy.csv:1:9: the line allows nobody anything, because the matcher takes 'shop.*' as a name, "
        + "not as a pattern; write a line for each name, or replace r.obj == p.obj in the model with \(Self.prefixes)")
    let advised = try policy(lines, by: String(try #require(warning.advice.split(separator: " with ").last)))
    #expect(advised.warnings == [])
    #expect(
      advised.allowed(["ann", "eve"], ["*", "shop.orders", "other"], ["consume"]) == [
        "ann * consume", "eve shop.orders consume",
      ])
  }

  @Test("keyMatch is not advised where it would make another line match every name")
  func unsafeMatcher() throws {
    let warnings = try policy("p, ann, shop.*, consume, allow\np, eve, *.eu, consume, allow", by: Self.equal).warnings
    #expect(warnings.map(\.first.advice) == ["write a line for each name"])
  }

  @Test(
    "* is advised for log without a caution only where it means no more",
    arguments: [
      (equal, "consume", nil), (prefixes, "produce", nil), (equal, "admin", "administering the cluster"),
      (keyMatch, "consume", "every topic, group and transactional ID"),
    ] as [(String, String, String?)])
  func log(test: String, action: String, more: String?) throws {
    let advice = more.map { "with * the line would also apply to \($0): write it only if that is meant" } ?? "write *"
    #expect(
      try warnings("p, ann, log, \(action), allow", by: test) == [
        "policy.csv:1:9: the line allows nobody anything, because the topic log is called * in rules; \(advice)"
      ])
  }

  @Test(
    "other lines that do not do what they say",
    arguments: [
      ("p, *, orders, consume, allow", "1:4: the line allows nobody anything, because '*' is a name here"),
      ("p, ann, shop.*, read, deny", "1:17: the action is unknown, so the line stands for every action"),
      ("p, ann, *.eu, consume, allow", "1:9: the line applies to every name, because keyMatch ignores"),
      ("p, ann, shop.*.eu, consume, allow", "1:9: the line applies to every name that begins with 'shop.',"),
    ])
  func others(line: String, message: String) throws {
    let expected = "policy.csv:\(message)"
    #expect(try warnings(line, by: Self.prefixes).map { String($0.prefix(expected.count)) } == [expected])
  }
}
