/// The contents of a `policy.csv`, parsed according to a model.
struct PolicyFile: Sendable {
  /// In bytes. Some 30,000 lines: far beyond what people write, and read in a fraction of a second.
  static let maximumBytes = 1024 * 1024
  private static let ruleKind = "p"
  private static let roleKind = "g"

  /// In the order in which they count.
  private(set) var rules: [PolicyRule] = []
  private(set) var links: [RoleLink] = []
  private(set) var warnings = PolicyWarnings()

  private let source: SourceFile
  private let model: AccessModel
  /// Lines of the file by what they say, to find one that says the same.
  private var seen: [[UInt8]: Int] = [:]

  init(_ source: SourceFile, model: AccessModel) throws(PolicyError) {
    self.source = source
    self.model = model
    for line in try source.lines(limit: Self.maximumBytes) { try read(line) }
    try sortByPriority()
    if model.effect == .denyOverride, rules.isEmpty {
      throw PolicyError(
        file: source.name, problem: "no line denies anything, so everyone may do everything",
        advice: "add lines that deny, or let lines allow: e = \(PolicyEffect.allowAndNoDeny.rawValue)")
    }
  }

  private mutating func read(_ line: SourceFile.Line) throws(PolicyError) {
    let text = line.text.trimmed
    guard let first = text.first else { return }
    // Spreadsheets quote a comment that has a comma.
    guard first != Byte.number, !text.starts(with: [Byte.quote, Byte.number]) else {
      return try source.checkComment(line)
    }
    var fields: [CSVLine.Field]
    do { fields = try CSVLine.fields(of: text, separator: Self.separator(of: text)) } catch {
      throw self.error(line, at: error.place, error.problem, error.advice)
    }
    // Spreadsheets fill all rows up to the longest.
    while let last = fields.last, last.text.isEmpty, line.text[last.start...].first != Byte.quote {
      fields.removeLast()
    }
    guard let kind = fields.first else { return }
    for field in fields { try check(field, in: line) }
    let key = Array(fields.map(\.text).joined(separator: [0]))
    if let earlier = seen.updateValue(line.number, forKey: key) {
      return warnings.add(
        .repeatedLine,
        error(line, at: text.startIndex, "the line repeats line \(earlier)", "remove one of them"))
    }
    switch kind.text.text {
    case Self.ruleKind: try readRule(fields, line)
    case Self.roleKind: try readLink(fields, line)
    case let name: throw unknownKind(name, at: kind.start, line)
    }
  }

  /// Where decimals have a comma, spreadsheets put semicolons between fields.
  private static func separator(of line: ArraySlice<UInt8>) -> UInt8 {
    let kind = line.prefix { $0 != Byte.comma && $0 != Byte.semicolon }
    let name = kind.filter { $0 != Byte.quote }[...].trimmed.text
    return [ruleKind, roleKind].contains(name) && line[kind.endIndex...].first == Byte.semicolon
      ? Byte.semicolon : Byte.comma
  }

  private func unknownKind(_ kind: String, at place: Int, _ line: SourceFile.Line) -> PolicyError {
    if let separator = kind.first(where: { ";|\u{FF0C}".contains($0) }) {
      return error(line, at: place, "the fields are not separated by commas", "write ',' instead of '\(separator)'")
    }
    let isFurther =
      (kind.hasPrefix(Self.ruleKind) || kind.hasPrefix(Self.roleKind)) && kind.dropFirst().allSatisfy(\.isNumber)
    return error(
      line, at: place, isFurther ? "'\(kind)' belongs to an additional definition" : "unknown kind of line '\(kind)'",
      "a line begins with p, or with g if the model defines roles; put '#' before a heading")
  }

  private mutating func check(_ field: CSVLine.Field, in line: SourceFile.Line) throws(PolicyError) {
    guard !field.text.isEmpty else {
      throw error(line, at: field.start, "a field is empty", "give it a value, or remove its comma")
    }
    guard field.text.count <= RequestField.maximumBytes else {
      throw error(
        line, at: field.start, "a field has \(field.text.count) bytes",
        "names have at most \(RequestField.maximumBytes)")
    }
    if let remark = field.remark {
      warnings.add(remark.kind, error(line, at: remark.place, remark.problem, remark.advice))
    }
  }

  private mutating func readRule(_ fields: [CSVLine.Field], _ line: SourceFile.Line) throws(PolicyError) {
    let values = fields.dropFirst().map(\.text.text)
    guard values.count == model.policy.count else {
      throw error(
        line, at: fields[0].start,
        "the line has \(values.count) fields after p, but the model defines \(model.policy.count)",
        "write p, \(model.policy.joined(separator: ", "))")
    }
    var isAllow = true
    if let index = model.effectIndex {
      guard ["allow", "deny"].contains(values[index]) else {
        throw error(line, at: fields[index + 1].start, "'\(values[index])' is not an effect", "write allow or deny")
      }
      isAllow = values[index] == "allow"
    } else if let index = model.unusedFields.first(where: { values[$0].lowercased() == "deny" }) {
      throw error(
        line, at: fields[index + 1].start, "the line denies nothing, because only a field called eft can do that",
        "rename \(model.policy[index]) to eft in the model's [policy_definition]")
    }
    if let index = model.priorityIndex, Int(values[index]) == nil {
      throw error(
        line, at: fields[index + 1].start, "the priority '\(values[index])' is not a number", "write a whole number")
    }
    let columns = fields.dropFirst().map { column(of: $0.start, in: line) }
    rules.append(PolicyRule(line: line.number, fields: values, columns: columns, isAllow: isAllow))
  }

  private mutating func readLink(_ fields: [CSVLine.Field], _ line: SourceFile.Line) throws(PolicyError) {
    guard model.hasRoles else {
      throw error(
        line, at: fields[0].start, "the line assigns a role, but the model defines none",
        "add [role_definition] with g = _, _ to the model, and use g in its matcher")
    }
    guard fields.count == 3 else {
      throw error(
        line, at: fields[0].start, "the line has \(fields.count - 1) fields after g, but needs 2", "write g, WHO, ROLE")
    }
    links.append(
      RoleLink(
        line: line.number, column: column(of: fields[2].start, in: line), member: fields[1].text.text,
        role: fields[2].text.text))
  }

  /// The smallest number first; lines of one number stay in the order of the file.
  private mutating func sortByPriority() throws(PolicyError) {
    guard let index = model.priorityIndex else { return }
    // Each was checked when it was read.
    let priorities = rules.map { Int($0.fields[index]) ?? .max }
    rules = rules.indices.sorted { (priorities[$0], $0) < (priorities[$1], $1) }.map { rules[$0] }
  }

  private func error(_ line: SourceFile.Line, at place: Int, _ problem: String, _ advice: String) -> PolicyError {
    PolicyError(
      file: source.name, line: line.number, column: column(of: place, in: line), problem: problem, advice: advice)
  }

  private func column(of place: Int, in line: SourceFile.Line) -> Int {
    line.text[..<min(max(place, line.text.startIndex), line.text.endIndex)].characters + 1
  }
}

/// A `p` line: whoever matches it is allowed something, or denied.
struct PolicyRule: Sendable, Equatable {
  let line: Int
  /// The values of the fields that the model defines, in its order.
  var fields: [String]
  /// Where each of them begins in its line, in characters, counted from 1.
  let columns: [Int]
  let isAllow: Bool

  /// As the file has it, but for blanks.
  var text: String { CSVLine.text(["p"] + fields) }

  func replacing(_ field: Int, with value: String) -> PolicyRule {
    var changed = self
    changed.fields[field] = value
    return changed
  }
}

/// A `g` line: who has a role. A role may have roles itself.
struct RoleLink: Sendable, Equatable {
  let line: Int
  /// The column of the role, in characters, counted from 1.
  let column: Int
  let member: String
  let role: String
}
