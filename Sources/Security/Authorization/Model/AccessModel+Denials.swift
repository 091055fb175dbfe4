extension AccessModel {
  /// The model by which denials are read a second time. A comparison of one of these values with a field also holds if the field
  /// matches as a pattern of stars. The rest of the matcher stays, so that its exceptions still apply.
  func forDenials(widening values: [RequestField]) -> AccessModel {
    var wide = self
    wide.effect = .denyOverride
    // An alternative without a field, such as `r.sub == 'root'`, would hold for every denial.
    let ofLines = matcher.alternatives.filter { $0.tests.contains { tests[$0].isOfPolicy } }
    wide.matcher = wide.widen(.any(ofLines), values)
    return wide
  }

  private mutating func widen(_ condition: Condition, _ values: [RequestField]) -> Condition {
    switch condition {
    case .all(let parts): return .all(parts.map { widen($0, values) })
    case .any(let parts): return .any(parts.map { widen($0, values) })
    // A wider test under a negation would deny less.
    case .not: return condition
    case .test(let number):
      if case .different = tests[number].kind { return condition }
      let operands = tests[number].operands
      guard let value = values.first(where: { operands.contains(.request($0)) }),
        let field = operands.first(where: \.isOfPolicy)
      else { return condition }
      tests.append(Test(kind: .pattern(.stars, .request(value), pattern: field), text: "in a denial"))
      return .any([condition, .test(tests.count - 1)])
    }
  }

  /// The field that the matcher compares with a value of the request.
  func field(comparedWith value: RequestField) -> Int? {
    let test = tests.first { $0.isOfPolicy && $0.operands.contains(.request(value)) }
    return test?.operands.lazy.compactMap { if case .policy(let number) = $0 { number } else { nil } }.first
  }
}
