/// Says what the author of a denial can have meant, where a wider matcher is not enough for that.
struct DenialReader {
  let reach: RuleReach
  private let subjectField: Int?
  private let actionField: Int?
  private let roles: [String]

  init(model: AccessModel, links: [RoleLink]) {
    reach = RuleReach(model: model.forDenials(widening: RequestField.allCases), links: links)
    subjectField = model.field(comparedWith: .subject)
    actionField = model.field(comparedWith: .action)
    roles = Set(links.map { Subject($0.role) }).map(\.text).sorted()
  }

  /// The pattern of a line whose subject has a star.
  func subjects(of rule: PolicyRule) -> Pattern? {
    subjectField.flatMap { rule.fields[$0].utf8.contains(Byte.star) ? try? Pattern(.stars, rule.fields[$0]) : nil }
  }

  /// Whether the action is neither the server's nor a pattern for one of those, nor a name that the matcher gives a meaning.
  func hasUnknownAction(_ rule: PolicyRule) -> Bool {
    guard let actionField, !(Action.known + Action.narrow).contains(Action(rule.fields[actionField])) else {
      return false
    }
    return reach.miss(of: rule) == .action
  }

  /// The denial itself, and the others that it stands for. All have its line number.
  func meanings(of rule: PolicyRule) -> [PolicyRule] {
    var trimmed = rule
    trimmed.fields = rule.fields.map { Array($0.utf8)[...].trimmed.text }
    var meant = trimmed == rule ? [rule] : [rule, trimmed]
    if let subjectField, let pattern = subjects(of: trimmed) {
      meant += roles.filter { pattern.matches($0.utf8.span) }.map { trimmed.replacing(subjectField, with: $0) }
    }
    guard let actionField, hasUnknownAction(trimmed) else { return meant }
    return meant + meant.flatMap { rule in Action.known.map { rule.replacing(actionField, with: $0.text) } }
  }
}
