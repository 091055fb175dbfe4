/// The version of JSON Schema that `$schema` declares.
enum JSONDraft: Comparable {
  case draft4, draft6, draft7, draft2019, draft2020
  /// The keywords of all drafts count, since their author meant them to.
  case undeclared

  private static let paths: [(path: String, draft: JSONDraft)] = [
    ("draft-04/", .draft4), ("draft-06/", .draft6), ("draft-07/", .draft7), ("draft/2019-09/", .draft2019),
    ("draft/2020-12/", .draft2020), ("schema", .undeclared),
  ]

  /// Takes the address of a meta-schema.
  init?(address: String) {
    let rest = address.trimmingPrefix("http://").trimmingPrefix("https://")
    guard let known = Self.paths.first(where: { rest.hasPrefix("json-schema.org/\($0.path)") }) else { return nil }
    self = known.draft
  }

  var ignoresKeywordsBesideReference: Bool { self <= .draft7 }

  /// Whether a keyword belongs only to other drafts.
  func lacks(_ keyword: String) -> Bool {
    guard self != .undeclared else { return false }
    return switch keyword {
    case "id": self != .draft4
    case "$id", "const", "contains", "propertyNames": self < .draft6
    case "if", "then", "else": self < .draft7
    case "$anchor", "dependentRequired", "dependentSchemas", "minContains", "maxContains", "unevaluatedItems",
      "unevaluatedProperties":
      self < .draft2019
    case "$recursiveRef", "$recursiveAnchor": self != .draft2019
    case "prefixItems", "$dynamicRef", "$dynamicAnchor": self < .draft2020
    case "additionalItems": self == .draft2020
    default: false
    }
  }
}
