import Basics
import FoundationEssentials
import NIOCore

/// A JSON document as a value: what the API server sends and what a builder of objects returns.
///
/// Objects compare without regard to key order. Whole numbers stay whole: Kubernetes tells `1` from `1.0`.
package enum JSONValue: Sendable, Hashable {
  case null
  case bool(Bool)
  case integer(Int64)
  case number(Double)
  case string(String)
  case array([JSONValue])
  case object([String: JSONValue])
}

extension JSONValue {
  /// The member `key` of an object; nil for an absent member and for any other kind of value.
  /// Setting nil removes the member; setting a member of `null` makes it an object.
  package subscript(key: String) -> JSONValue? {
    get {
      guard case .object(let members) = self else { return nil }
      return members[key]
    }
    set {
      guard case .object(var members) = self else {
        precondition(self == .null, "only an object has members")
        if let newValue { self = .object([key: newValue]) }
        return
      }
      self = .null  // Gives up the reference, so that the dictionary below is changed in place.
      members[key] = newValue
      self = .object(members)
    }
  }

  /// The value at a path of object members, nil where any step is absent.
  package subscript(path first: String, _ rest: String...) -> JSONValue? {
    rest.reduce(self[first]) { $0?[$1] }
  }

  package var string: String? { if case .string(let value) = self { value } else { nil } }
  package var bool: Bool? { if case .bool(let value) = self { value } else { nil } }
  package var array: [JSONValue]? { if case .array(let value) = self { value } else { nil } }
  package var object: [String: JSONValue]? { if case .object(let value) = self { value } else { nil } }

  package var integer: Int64? {
    switch self {
    case .integer(let value): value
    case .number(let value): Int64(exactly: value)
    default: nil
    }
  }
}

extension JSONValue: ExpressibleByNilLiteral, ExpressibleByBooleanLiteral, ExpressibleByIntegerLiteral,
  ExpressibleByFloatLiteral, ExpressibleByStringLiteral, ExpressibleByStringInterpolation, ExpressibleByArrayLiteral,
  ExpressibleByDictionaryLiteral
{
  package init(nilLiteral: ()) { self = .null }
  package init(booleanLiteral value: Bool) { self = .bool(value) }
  package init(integerLiteral value: Int64) { self = .integer(value) }
  package init(floatLiteral value: Double) { self = .number(value) }
  package init(stringLiteral value: String) { self = .string(value) }
  package init(arrayLiteral elements: JSONValue...) { self = .array(elements) }

  package init(dictionaryLiteral elements: (String, JSONValue)...) {
    self = .object(Dictionary(uniqueKeysWithValues: elements))
  }
}

extension JSONValue: Codable {
  package init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    // Most values are strings: each kind that is tried in vain costs an error.
    if container.decodeNil() {
      self = .null
    } else if let value = try? container.decode(String.self) {
      self = .string(value)
    } else if let value = try? container.decode(Bool.self) {
      self = .bool(value)
    } else if let value = try? container.decode(Int64.self) {
      self = .integer(value)
    } else if let value = try? container.decode(Double.self) {
      // A fraction may round to a whole number, which is written as one.
      self = Int64(exactly: value).map(Self.integer) ?? .number(value)
    } else if let value = try? container.decode([JSONValue].self) {
      self = .array(value)
    } else {
      self = .object(try container.decode([String: JSONValue].self))
    }
  }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    switch self {
    case .null: try container.encodeNil()
    case .bool(let value): try container.encode(value)
    case .integer(let value): try container.encode(value)
    case .number(let value): try container.encode(value)
    case .string(let value): try container.encode(value)
    case .array(let value): try container.encode(value)
    case .object(let value): try container.encode(value)
    }
  }
}

/// JSON text to values and back.
enum JSONCoding {
  static func decode(_ buffer: ByteBuffer) throws(KubernetesError) -> JSONValue {
    do {
      return try CheckedJSON.decode(JSONValue.self, from: Data(buffer.readableBytesView))
    } catch {
      let start = String(decoding: buffer.readableBytesView.prefix(80), as: UTF8.self)
      throw .malformed("\(buffer.readableBytes) bytes that are not JSON: \(start)")
    }
  }

  /// Members in a fixed order, so that equal values are equal text.
  static func encode(_ value: JSONValue) throws(KubernetesError) -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    do {
      return [UInt8](try encoder.encode(value))
    } catch {
      throw .malformed("our own object cannot be written as JSON: \(error)")
    }
  }
}

/// Any YAML as the JSON that kubectl makes of it. `JSONValue` itself takes every scalar for a string, as YAML's decoder
/// offers them.
struct YAMLValue: Decodable {
  let json: JSONValue

  init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    if container.decodeNil() {
      json = .null
    } else if let text = try? container.decode(String.self) {
      json = Self.scalar(text, container)
    } else if let values = try? container.decode([YAMLValue].self) {
      json = .array(values.map(\.json))
    } else {
      json = .object(try container.decode([String: YAMLValue].self).mapValues(\.json))
    }
  }

  private static func scalar(_ text: String, _ container: any SingleValueDecodingContainer) -> JSONValue {
    if let value = try? container.decode(Bool.self) { return .bool(value) }
    // `8080:80` would be a number to the base of 60, as it was in YAML 1.1.
    if text.contains(":") { return .string(text) }
    if let value = try? container.decode(Int64.self) { return .integer(value) }
    // JSON has no infinity.
    if let value = try? container.decode(Double.self), value.isFinite { return .number(value) }
    return .string(text)
  }
}
