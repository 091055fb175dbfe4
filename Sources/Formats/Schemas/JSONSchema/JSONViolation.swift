/// A rule that a value breaks. It is worded late, because most violations only rule out one branch of several.
final class JSONViolation {
  private let rule: JSONRule
  private let value: ExactJSON
  /// The member that is missing or not allowed.
  private let name: String
  /// The names and indexes on the way to the value, from the inside out.
  private var path: [(name: String?, index: Int)] = []

  init(_ rule: JSONRule, _ value: ExactJSON, name: String = "") {
    self.rule = rule
    self.value = value
    self.name = name
  }

  /// Among failed branches, the one that got furthest is probably the one that was meant. A wrong type or tag counts least.
  var progress: Int {
    switch rule.kind {
    case .types: 2 * path.count
    case .values(let values, _, _) where values.count == 1: 2 * path.count - 2
    default: 2 * path.count + 1
    }
  }

  func inside(_ parent: ExactJSON, at index: Int) -> JSONViolation {
    path.append((parent.members?[index].name, index))
    return self
  }

  var error: SchemaError {
    path.reduce(problem) { error, step in error.adding(step.name.map { ".\($0)" } ?? "[\(step.index)]") }
  }

  private var problem: SchemaError {
    switch rule.kind {
    case .types([]): SchemaError("the schema allows no value here")
    case .types(let types): SchemaError(expected: "the type \(types.text)", found: value)
    case .values(let values, _, _):
      SchemaError(expected: "one of \(ExactJSON.array(values).text.prefix(400))", found: value)
    case .required: SchemaError("the required field '\(name)' is missing")
    case .properties(let properties): SchemaError(unknownField: name, among: properties.names.map(\.text))
    case .propertyNames: SchemaError("the name '\(name.prefix(60))' does not fit the schema's propertyNames")
    case .one: SchemaError("the value fits more than one branch of the schema's oneOf")
    case .not: SchemaError("the value fits what the schema's 'not' rules out")
    case .contains: SchemaError("too few or too many elements fit the schema's 'contains'")
    default: SchemaError("the schema's \(rule.keyword) is \(rule.argument.text)")
    }
  }
}
