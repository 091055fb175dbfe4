/// The parsed contents of a `model.conf`.
struct AccessModel: Sendable {
  /// A line has a handful of fields.
  static let maximumFields = 16
  private static let effectField = "eft"
  private static let priorityField = "priority"

  /// The names that the model gives to subject, object and action.
  let request: [String]
  /// The names of a policy line's fields.
  let policy: [String]
  let hasRoles: Bool
  var effect: PolicyEffect
  var matcher: Condition
  var tests: [Test]

  /// The field that says `allow` or `deny`. Without one, every line allows.
  let effectIndex: Int?
  /// The field by which lines are sorted, the smallest number first. Without one, they count in the order of the file.
  let priorityIndex: Int?
  /// Fields that say nothing to the matcher, nor anything else.
  let unusedFields: [Int]
  private(set) var warnings = PolicyWarnings()

  init(_ source: SourceFile) throws(PolicyError) {
    let file = try ModelFile(source)
    request = try Self.fields(try file.definition(.request))
    try Self.checkOrder(of: request, in: try file.definition(.request))
    policy = try Self.fields(try file.definition(.policy))
    effectIndex = policy.firstIndex(of: Self.effectField)
    priorityIndex = policy.firstIndex(of: Self.priorityField)
    if let roles = file.definitions[.role] { try Self.checkRoles(roles) }
    hasRoles = file.definitions[.role] != nil
    effect = try PolicyEffect(try file.definition(.effect))
    if effect == .denyOverride, effectIndex == nil {
      let definition = try file.definition(.policy)
      throw definition.text.error(
        at: definition.range.lowerBound, "no line can deny, so this effect would allow everyone everything",
        "add eft to the fields of p")
    }
    var parser = try MatcherParser(
      try file.definition(.matchers), request: request, policy: policy, hasRoles: hasRoles)
    matcher = try parser.parse()
    tests = parser.tests
    let operands = parser.tests.flatMap(\.operands)
    unusedFields = policy.indices.filter { [effectIndex, priorityIndex] in
      $0 != effectIndex && $0 != priorityIndex && !operands.contains(.policy($0))
    }
    for index in unusedFields {
      let definition = try file.definition(.policy)
      warnings.add(
        .unusedField,
        definition.text.error(
          at: definition.range.lowerBound,
          "the matcher does not use p.\(policy[index]): a line applies whatever it has there",
          "compare it in the matcher, or leave it out of p"))
    }
  }

  private static func fields(_ definition: ModelFile.Definition) throws(PolicyError) -> [String] {
    var names: [String] = []
    let bytes = definition.text.bytes[definition.range]
    for part in bytes.split(separator: Byte.comma, omittingEmptySubsequences: false) {
      let name = part.trimmed.text
      let place = part.trimmed.startIndex
      guard !name.isEmpty, name.utf8.allSatisfy(isNamePart), !(name.utf8.first.map(isDigit) ?? true) else {
        throw definition.text.error(
          at: place, "'\(name)' is not a valid field name",
          "use names of letters, digits and '_', separated by commas")
      }
      guard !names.contains(name) else {
        throw definition.text.error(at: place, "there are two fields '\(name)'", "give each its own name")
      }
      names.append(name)
    }
    guard names.count <= maximumFields else {
      throw definition.text.error(
        at: definition.range.lowerBound, "there are \(names.count) fields", "use at most \(maximumFields)")
    }
    return names
  }

  private static func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }

  private static func isNamePart(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "_"): true
    default: isDigit(byte)
    }
  }

  /// The server gives three values in this order, whatever the model calls them. A model that names them in another
  /// order would take one for the other.
  private static func checkOrder(of names: [String], in definition: ModelFile.Definition) throws(PolicyError) {
    let advice = "write r = sub, obj, act"
    guard names.count == RequestField.allCases.count else {
      throw definition.text.error(
        at: definition.range.lowerBound,
        "a request has three values, subject, object and action, but r names \(names.count)",
        advice)
    }
    let usual = [["sub", "subject"], ["obj", "object"], ["act", "action"]]
    for (index, name) in names.enumerated() {
      if let place = usual.firstIndex(where: { $0.contains(name) }), place != index {
        throw definition.text.error(
          at: definition.range.lowerBound,
          "'\(name)' is number \(index + 1) in r, but number \(place + 1) in a request",
          advice)
      }
    }
  }

  private static func checkRoles(_ definition: ModelFile.Definition) throws(PolicyError) {
    let parts = definition.text.bytes[definition.range].split(separator: Byte.comma, omittingEmptySubsequences: false)
    guard parts.allSatisfy({ $0.trimmed.text == "_" }), parts.count == 2 else {
      throw definition.text.error(
        at: definition.range.lowerBound,
        "'\(definition.text.bytes[definition.range].text)' is not a known role definition",
        "write g = _, _ (member, role); roles by domain or condition are not supported")
    }
  }
}
