/// A JSON Schema of draft 4 to 2020-12, as a graph of rules in which every reference is resolved.
struct JSONSchema: Sendable {
  struct Node {
    var rules: [JSONRule] = []
    /// The key into ``JSONSchema/dynamicAnchors``.
    var resource = 0
    /// A default, or else the first example.
    var example: ExactJSON?
    var format: String?
  }

  /// Every schema begins with the nodes for `true` and `false`.
  static let anything = 0
  static let nothing = 1

  let title: String?
  var root = anything
  var nodes = [Node(), Node(rules: [JSONRule(keyword: "false", argument: .null, kind: .types([]))])]
  var dynamicAnchors: [Int: [String: Int]] = [:]
  /// The first demand that validation cannot check. Annotations and keywords that the draft ignores make no demand.
  var obstacle: String?
  /// The greatest breadth of a node's ``Work``, plus that of a pattern.
  var breadth = 0
  /// The memory of its patterns, without that in their ``PatternPool``.
  var patternBytes = 0
  /// Only `unevaluatedItems` and `unevaluatedProperties` need to know which parts other keywords have seen.
  var tracksEvaluation = false
  /// Whether the document has more than descriptions, and yet no demand that is checked.
  var hasOnlyUnknownKeywords = false

  /// - Parameter bytes: the length of the value's text, which bounds the work.
  func check(_ value: ExactJSON, bytes: Int) throws {
    var validator = JSONValidator(schema: self, steps: .checking(bytes: bytes, rules: breadth))
    if let violation = try validator.violation(of: root, by: value) { throw violation.error }
  }
}
