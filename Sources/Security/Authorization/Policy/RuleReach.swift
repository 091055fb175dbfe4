/// Finds lines that no call of a client can match, whoever it is: what they grant nobody gets, and what they deny is not denied.
struct RuleReach {
  /// A value of a request, as far as it is known before there is one.
  private enum Value {
    case anything
    /// The name of a client. None is called `*`.
    case client
    /// An object other than `*`.
    case object
    case text(String)

    static var log: Value { .text(Object.log.text) }
    static var knownActions: [Value] { (Action.known + Action.narrow).map { .text($0.text) } }
  }

  private let model: AccessModel
  /// Without what holds by itself: `|| r.sub == 'root'` makes no line mean more than it says.
  private let matcher: Condition
  /// The names that something can have as a role, as bytes.
  private let roles: Set<[UInt8]>

  init(model: AccessModel, links: [RoleLink]) {
    self.model = model
    let ofLines = model.matcher.alternatives.filter { $0.tests.contains { model.tests[$0].isOfPolicy } }
    matcher = ofLines.isEmpty ? model.matcher : .any(ofLines)
    roles = Set(links.map { Array($0.role.utf8) })
  }

  func miss(of rule: PolicyRule) -> RuleMiss? {
    func isCalled(by subject: Value) -> Bool {
      mayMatch(rule, subject, .log, Value.knownActions) || mayMatch(rule, subject, .object, Value.knownActions)
    }
    if isCalled(by: .client) { return nil }
    if isCalled(by: .anything) { return .subject }
    if mayMatch(rule, .anything, .anything, Value.knownActions) { return .object }
    return mayMatch(rule, .anything, .anything, [.anything]) ? .action : .everything
  }

  /// Whether a client's call about `*` can match the line.
  func reachesLog(_ rule: PolicyRule, by actions: [Action]) -> Bool {
    mayMatch(rule, .client, .log, actions.map { .text($0.text) })
  }

  /// Whether a client's call about a topic other than `log`, a group or a transactional ID can match the line.
  func reachesOtherObjects(_ rule: PolicyRule) -> Bool { mayMatch(rule, .client, .object, Value.knownActions) }

  /// Whether the line is about `*`, whatever its subject and action are.
  func namesLog(_ rule: PolicyRule) -> Bool { mayMatch(rule, .anything, .log, [.anything]) }

  private func mayMatch(_ rule: PolicyRule, _ subject: Value, _ object: Value, _ actions: [Value]) -> Bool {
    actions.contains { holds(matcher, rule, [subject, object, $0]) != false }
  }

  /// Nil where it depends on what is not known.
  private func holds(_ condition: Condition, _ rule: PolicyRule, _ request: [Value]) -> Bool? {
    switch condition {
    case .test(let number): return holds(model.tests[number], rule, request)
    case .not(let condition): return holds(condition, rule, request).map { !$0 }
    case .all(let conditions): return join(conditions, rule, request, decisive: false)
    case .any(let conditions): return join(conditions, rule, request, decisive: true)
    }
  }

  private func join(_ conditions: [Condition], _ rule: PolicyRule, _ request: [Value], decisive: Bool) -> Bool? {
    var isKnown = true
    for condition in conditions {
      switch holds(condition, rule, request) {
      case decisive: return decisive
      case nil: isKnown = false
      default: break
      }
    }
    return isKnown ? !decisive : nil
  }

  private func holds(_ test: Test, _ rule: PolicyRule, _ request: [Value]) -> Bool? {
    func value(_ operand: Operand) -> Value {
      switch operand {
      case .request(let field): request[field.rawValue]
      case .policy(let number): .text(rule.fields[number])
      case .literal(let text): .text(text)
      }
    }
    switch test.kind {
    case .equal(let left, let right): return areEqual(value(left), value(right))
    case .different(let left, let right): return areEqual(value(left), value(right)).map { !$0 }
    case .member(let member, let list):
      let outcomes = list.map { areEqual(value(member), value($0)) }
      return outcomes.contains(true) ? true : outcomes.contains(nil) ? nil : false
    case .role(let member, let role): return hasRole(value(member), value(role))
    case .pattern(let kind, let text, let pattern):
      guard case .text(let source) = value(pattern), let pattern = try? Pattern(kind, source) else { return nil }
      return matches(value(text), pattern)
    }
  }

  private func hasRole(_ member: Value, _ role: Value) -> Bool? {
    guard let isSame = areEqual(member, role) else { return nil }
    if isSame { return true }
    // The links may make one of the other; but nothing has a role that is in no link.
    switch (member, role) {
    case (.client, .text(let role)), (.object, .text(let role)), (.text(Object.log.text), .text(let role)):
      return roles.contains(Array(role.utf8)) ? nil : false
    default: return nil
    }
  }

  private func matches(_ value: Value, _ pattern: Pattern) -> Bool? {
    switch value {
    case .text(let text): pattern.matches(text.utf8.span)
    case .object: pattern.literals?.contains(where: Object.isPlainName) == false ? false : nil
    case .anything, .client: nil
    }
  }

  private func areEqual(_ left: Value, _ right: Value) -> Bool? {
    switch (left, right) {
    case (.text(let left), .text(let right)): left.isSame(as: right)
    case (.client, .text(Object.log.text)), (.text(Object.log.text), .client): false
    case (.object, .text(let text)), (.text(let text), .object): Object.isPlainName(text) ? nil : false
    default: nil
    }
  }
}

extension Object {
  /// Whether a topic, a group or a transactional ID is asked about by this name. Kafka lets the last two have a `*`,
  /// but in a policy it is meant as a pattern.
  fileprivate static func isPlainName(_ text: String) -> Bool { text != logTopic && !text.utf8.contains(Byte.star) }
}
