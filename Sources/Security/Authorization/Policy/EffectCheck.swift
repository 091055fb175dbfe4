/// Looks for lines that cannot have an effect. What somebody believes to be denied must not be allowed in silence, so a denial
/// among them is an error. What somebody believes to be allowed is denied, which they will see.
struct EffectCheck {
  let model: AccessModel
  let policyName: String
  let rules: [PolicyRule]
  let links: [RoleLink]

  func warnings() throws(PolicyError) -> [PolicyWarning] {
    var warnings = PolicyWarnings()
    let reach = RuleReach(model: model, links: links)
    let denials = DenialReader(model: model, links: links)
    let objects = model.field(comparedWith: .object).map {
      ObjectAdvice(field: $0, model: model, rules: rules, reach: reach)
    }
    // Where all is allowed that no line denies, the others are but notes.
    for rule in rules where !rule.isAllow || model.effect != .denyOverride {
      if rule.isAllow, let miss = reach.miss(of: rule) {
        warnings.add(.neverAsked(miss), error(on: miss, of: rule, objects))
      } else if !rule.isAllow, denials.hasUnknownAction(rule) {
        let place = error(
          rule, at: model.field(comparedWith: .action), "the action is unknown, so the line stands for every action",
          Self.actionAdvice)
        // One slip of the pen must not shut a subject out of everything.
        if reach.namesLog(rule) { throw place }
        warnings.add(.unknownDeniedAction, place)
      } else if !rule.isAllow, [.action, .everything].contains(denials.reach.miss(of: rule)), !selectsLines {
        throw error(
          rule, at: nil, "the line denies nobody anything, because the matcher holds for no call with it",
          "compare the line with the matcher, or remove it")
      } else if let place = textAfterStar(in: rule) {
        warnings.add(.textAfterStar, place)
      }
    }
    try checkLinks(&warnings)
    return warnings.all
  }

  private static let actionAdvice =
    "write \(Action.known.map(\.text).joined(separator: ", or ")), each on a line of its own"

  /// Whether the matcher picks lines by a field of its own, as in `p.system == 'log'`. The others are then meant for another system.
  private var selectsLines: Bool {
    let usual = (RequestField.allCases.map(model.field(comparedWith:)) + [model.effectIndex]).compactMap(\.self)
    return model.tests.flatMap(\.operands).contains { $0.isOfPolicy && !usual.map(Operand.policy).contains($0) }
  }

  /// `*.orders` looks narrow, and matches every name.
  private func textAfterStar(in rule: PolicyRule) -> PolicyError? {
    for test in model.tests {
      guard case .pattern(.keyMatch, _, pattern: .policy(let field)) = test.kind, rule.fields[field].hasTextAfterStar
      else { continue }
      let prefix = rule.fields[field].utf8.prefix { $0 != Byte.star }.text
      let names = prefix.isEmpty ? "every name" : "every name that begins with '\(prefix)'"
      return error(
        rule, at: field, "the line applies to \(names), because keyMatch ignores the text after a '*'",
        "write a line for each name that is meant")
    }
    return nil
  }

  // MARK: Permissions that no request matches

  private func error(on miss: RuleMiss, of rule: PolicyRule, _ objects: ObjectAdvice?) -> PolicyError {
    let loss = "allows nobody anything"
    switch miss {
    case .subject:
      return error(
        rule, at: model.field(comparedWith: .subject),
        "the line \(loss), because '*' is a name here, and no client has it",
        "name the client, or a role that all clients have")
    case .object:
      guard let objects else { return error(on: .everything, of: rule, nil) }
      let (cause, advice) = objects.explain(rule)
      return error(rule, at: objects.field, "the line \(loss), because \(cause)", advice)
    case .action:
      return error(
        rule, at: model.field(comparedWith: .action), "the line \(loss), for no call needs this action",
        Self.actionAdvice)
    case .everything:
      return error(
        rule, at: nil, "the line \(loss), because the matcher holds for no call with it",
        "compare the line with the matcher; leave it if the file is shared with another system")
    }
  }

  private func error(_ rule: PolicyRule, at field: Int?, _ problem: String, _ advice: String) -> PolicyError {
    PolicyError(
      file: policyName, line: rule.line, column: field.map { rule.columns[$0] } ?? 1, problem: problem, advice: advice)
  }

  // MARK: Roles

  /// A role has an effect by a line that names it, by the matcher, or by another role.
  private func checkLinks(_ warnings: inout PolicyWarnings) throws(PolicyError) {
    guard !links.isEmpty else { return }
    let asksForRoles = model.tests.contains { if case .role = $0.kind { true } else { false } }
    var named = Set(links.map { Array($0.member.utf8) })
    for operand in model.tests.flatMap(\.operands) {
      if case .literal(let text) = operand { named.insert(Array(text.utf8)) }
    }
    let denied = Set(rules.filter { !$0.isAllow }.flatMap(\.fields).map { Array($0.utf8) })
    for rule in rules { named.formUnion(rule.fields.map { Array($0.utf8) }) }
    for link in links {
      let role = Array(link.role.utf8)
      if !asksForRoles {
        let place = PolicyError(
          file: policyName, line: link.line, column: link.column,
          problem: "the role has no effect, because the matcher does not check roles",
          advice: "compare with g(r.…, p.…)")
        // A denial of the role would miss its members.
        if denied.contains(role) { throw place }
        warnings.add(.roleWithoutEffect, place)
      } else if !named.contains(role) {
        warnings.add(
          .roleWithoutEffect,
          PolicyError(
            file: policyName, line: link.line, column: link.column, problem: "no line names the role '\(link.role)'",
            advice: "check its spelling, or add what it may do"))
      }
    }
  }
}
