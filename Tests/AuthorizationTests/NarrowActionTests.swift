import Authorization
import Testing

/// Actions that apply to topics, groups or transactional IDs alone.
@Suite struct NarrowActionTests {
  private static let matcher = "r.sub == p.sub && keyMatch(r.obj, p.obj) && r.act == p.act"

  private func policy(_ effect: String, _ lines: [String], matcher: String = matcher) throws -> AccessPolicy {
    try AccessPolicy(
      model: Models.text(policy: "sub, obj, act, eft", effect: effect, matcher: matcher),
      policy: lines.map { "p, ann, \($0)\n" }.joined())
  }

  /// Returns the operations that ann may perform on the name `a`.
  private func uses(_ policy: AccessPolicy) -> String {
    let uses: [(String, Action, ObjectKind)] = [
      ("read", .consume, .topic), ("write", .produce, .topic), ("join", .consume, .group),
      ("transact", .produce, .transactionalID),
    ]
    return uses.filter {
      policy.decide(subject: Subject("ann"), object: Object("a"), action: $0.1, kind: $0.2).isAllowed
    }
    .map(\.0).joined(separator: " ")
  }

  @Test(
    "lines with an action and with its narrower one count alike, under every effect",
    arguments: [
      (Models.allowAndNoDeny, ["a, consume, allow"], "read join"),
      (Models.allowAndNoDeny, ["a, consume-group, allow", "a, produce-topic, allow"], "write join"),
      (Models.allowAndNoDeny, ["a, consume-topic, allow", "a, produce-transaction, allow"], "read transact"),
      (Models.allowAndNoDeny, ["a, consume-group, allow", "a, consume, deny"], ""),
      (Models.allowAndNoDeny, ["a, consume, allow", "a, consume-group, deny"], "read"),
      ("!some(where (p.eft == deny))", ["a, consume, deny", "a, produce-topic, deny"], "transact"),
      ("priority(p.eft) || deny", ["a, consume-group, allow", "a, consume, deny"], "join"),
      ("priority(p.eft) || deny", ["a, consume, deny", "a, consume-group, allow"], ""),
    ])
  func decisions(effect: String, lines: [String], expected: String) throws {
    let policy = try policy(effect, lines)
    #expect(uses(policy) == expected)
    #expect(policy.warnings == [])
    #expect(policy.explain("ann", "a", "consume-group").decision.isAllowed == expected.contains("join"))
  }

  @Test("a policy without narrow actions is never asked about them")
  func earlierPolicy() throws {
    let matcher = "r.sub == p.sub && r.obj == p.obj && r.act != p.act"
    #expect(uses(try policy(Models.allowAndNoDeny, ["a, consume, allow"], matcher: matcher)) == "write transact")
  }
}
