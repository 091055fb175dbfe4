/// Changes the attributes of a type or a field as Java's library does between reading and printing a schema.
/// None of these changes touches the encoding of a record.
enum AvroReprint {
  /// Java drops each of these from a type that has no use for it.
  private static let reserved: Set = [
    "aliases", "doc", "fields", "items", "name", "namespace", "size", "symbols", "values",
  ]
  private static let used: [String: Set<String>] = [
    "record": ["name", "namespace", "doc", "aliases", "fields"],
    "error": ["name", "namespace", "doc", "aliases", "fields"],
    "enum": ["name", "namespace", "doc", "aliases", "symbols"],
    "fixed": ["name", "namespace", "doc", "aliases", "size"],
    "array": ["items"], "map": ["values"],
  ]
  private static let subtypes: Set = ["type", "fields", "items", "values"]

  static func type(_ json: ExactJSON) -> ExactJSON {
    guard let kind = json["type"]?.string else { return json }
    return changing(json) { name, value in
      if reserved.contains(name), used[kind]?.contains(name) != true { return nil }
      if name == "doc" || name == "default" && kind == "enum" { return value.string == nil ? nil : value }
      return subtypes.contains(name) ? value : self.value(value)
    }
  }

  /// - Parameter type: the canonical form of the field's type.
  static func field(_ json: ExactJSON, of type: ExactJSON) -> ExactJSON {
    changing(json) { name, value in
      switch name {
      case "type": value
      case "doc": value.string == nil ? nil : value
      case "order": value.string.map { .string($0.lowercased()) }
      case "default": fraction(value, of: type) ?? self.value(value)
      default: self.value(value)
      }
    }
  }

  /// A default of a float or a double counts by its value in that type. Java reads it from a string too.
  private static func fraction(_ value: ExactJSON, of type: ExactJSON) -> ExactJSON? {
    let kinds = (type.elements ?? [type]).map { $0.string ?? $0["type"]?.string }
    guard let kind = kinds.first(where: { ["int", "long", "float", "double"].contains($0) }),
      value.string == nil || type.elements == nil, let number = value.scalarText.flatMap(Double.init)
    else { return nil }
    return kind == "double" ? text(of: number) : kind == "float" ? text(of: Double(Float(number))) : nil
  }

  /// Java reads a number with a fraction or an exponent as a double, and keeps the last member of each name.
  private static func value(_ json: ExactJSON) -> ExactJSON {
    switch json {
    case .number(let written):
      if written.utf8.allSatisfy({ $0.isDigit || $0 == UInt8(ascii: "-") }) {
        return written == "-0" ? .number("0") : json
      }
      return Double(written).map(text) ?? json
    case .array(let elements): return .array(elements.map(value))
    case .object: return changing(json) { value($1) }
    case .null, .bool, .string: return json
    }
  }

  private static func text(of number: Double) -> ExactJSON {
    if number.isFinite { return .number("\(number)") }
    return .string(number.isNaN ? "NaN" : number < 0 ? "-Infinity" : "Infinity")
  }

  /// - Parameter change: nil removes the member.
  private static func changing(_ json: ExactJSON, _ change: (String, ExactJSON) -> ExactJSON?) -> ExactJSON {
    var seen: Set<[UInt8]> = []
    var members: [ExactJSON.Member] = []
    for member in (json.members ?? []).reversed() where seen.insert(Array(member.name.utf8)).inserted {
      if let value = change(member.name, member.value) { members.append(.init(member.name, value)) }
    }
    return .object(members.reversed())
  }
}
