/// Says why no call asks about the object of a line, and what to do about it. Advice is followed as it is given, so it
/// must not grant more than the line was meant to.
struct ObjectAdvice {
  /// Makes `shop.*` a prefix and leaves `*` a name. With `keyMatch` alone, each line for the topic `log` would apply to
  /// all topics.
  private let prefixTest: String
  /// The field of a line that holds its object.
  let field: Int
  private let reach: RuleReach
  /// Whether `prefixTest` can replace a plain comparison without making a line like `*.orders` match every name.
  private let offersPrefixes: Bool
  private let comparison: String

  init(field: Int, model: AccessModel, rules: [PolicyRule], reach: RuleReach) {
    self.field = field
    self.reach = reach
    let (asked, written) = ("r.\(model.request[RequestField.object.rawValue])", "p.\(model.policy[field])")
    prefixTest = "(\(asked) == \(written) || \(written) != \"*\" && keyMatch(\(asked), \(written)))"
    let tests = model.tests.filter { $0.operands.contains(.request(.object)) }
    comparison = tests.first?.text ?? ""
    if tests.count == 1, case .equal = tests[0].kind {
      offersPrefixes = !rules.contains { $0.fields[field].hasTextAfterStar }
    } else {
      offersPrefixes = false
    }
  }

  /// - Parameter rule: a line that misses by its object.
  func explain(_ rule: PolicyRule) -> (cause: String, advice: String) {
    let object = rule.fields[field]
    if object == Object.logTopic {
      return ("the topic \(Object.logTopic) is called \(Object.log) in rules", adviceForLog(rule))
    }
    let each = "write a line for each name"
    return (
      "the matcher takes '\(object)' as a name, not as a pattern",
      offersPrefixes ? "\(each), or replace \(comparison) in the model with \(prefixTest)" : each
    )
  }

  private func adviceForLog(_ rule: PolicyRule) -> String {
    let changed = rule.replacing(field, with: Object.log.text)
    let hasOthers = reach.reachesOtherObjects(changed)
    let hasCluster = reach.reachesLog(changed, by: [.admin])
    guard hasOthers || hasCluster else { return "write \(Object.log)" }
    let more =
      (hasOthers ? ["every topic, group and transactional ID"] : [])
      + (hasCluster ? ["administering the cluster"] : [])
    return "with \(Object.log) the line would also apply to \(more.joined(separator: ", and to ")): "
      + "write it only if that is meant"
  }
}

extension String {
  /// Whether `keyMatch` would ignore a part of this pattern. More stars say nothing else.
  var hasTextAfterStar: Bool { utf8.drop { $0 != Byte.star }.contains { $0 != Byte.star } }
}
