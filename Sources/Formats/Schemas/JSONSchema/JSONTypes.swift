/// A set of JSON's types. Numbers are split into whole ones and others, so that no two members overlap.
struct JSONTypes: OptionSet, Hashable, Sendable {
  static let object = JSONTypes(rawValue: 1)
  static let array = JSONTypes(rawValue: 2)
  static let string = JSONTypes(rawValue: 4)
  static let integer = JSONTypes(rawValue: 8)
  static let fraction = JSONTypes(rawValue: 16)
  static let boolean = JSONTypes(rawValue: 32)
  static let null = JSONTypes(rawValue: 64)
  static let number: JSONTypes = [.integer, .fraction]
  static let all: JSONTypes = [.object, .array, .string, .number, .boolean, .null]

  private static let names: [(name: String, type: JSONTypes)] = [
    ("object", .object), ("array", .array), ("string", .string), ("integer", .integer), ("number", .fraction),
    ("boolean", .boolean), ("null", .null),
  ]

  let rawValue: UInt8

  var members: [JSONTypes] { Self.names.map(\.type).filter(contains) }

  var text: String {
    let shown = contains(.number) ? subtracting(.integer) : self
    return Self.names.filter { shown.contains($0.type) }.map(\.name).joined(separator: " or ")
  }
}

extension JSONTypes {
  init?(name: String?) {
    guard let type = Self.names.first(where: { $0.name == name })?.type else { return nil }
    self = type == .fraction ? .number : type
  }

  init(of value: ExactJSON) {
    switch value {
    case .null: self = .null
    case .bool: self = .boolean
    case .string: self = .string
    case .array: self = .array
    case .object: self = .object
    case .number(let text):
      self = text.utf8.allSatisfy(\.isDigit) || JSONNumber(text: text).isWhole ? .integer : .fraction
    }
  }
}
