import Telemetry

/// JSON that keeps the order of fields and every digit of numbers.
package enum ExactJSON: Equatable, Sendable {
  case null
  case bool(Bool)
  case number(String)
  case string(String)
  case array([ExactJSON])
  case object([Member])

  package struct Member: Equatable, Sendable {
    package var name: String
    package var value: ExactJSON

    package init(_ name: String, _ value: ExactJSON) {
      self.name = name
      self.value = value
    }
  }

  package subscript(name: String) -> ExactJSON? { members?.last { $0.name == name }?.value }

  var members: [Member]? { if case .object(let members) = self { members } else { nil } }
  var elements: [ExactJSON]? { if case .array(let elements) = self { elements } else { nil } }
  var string: String? { if case .string(let text) = self { text } else { nil } }
  var int: Int? { if case .number(let text) = self { Int(text) } else { nil } }

  /// A string without its quotes, or another scalar as JSON writes it.
  var scalarText: String? {
    switch self {
    case .null: "null"
    case .bool(let value): value ? "true" : "false"
    case .number(let text), .string(let text): text
    case .array, .object: nil
    }
  }

  /// One line, with control characters escaped.
  package var text: String { text(level: nil) }
  package var indentedText: String { text(level: 0) }

  private func text(level: Int?) -> String {
    var bytes: [UInt8] = []
    append(to: &bytes, level: level)
    return String(decoding: bytes, as: UTF8.self)
  }

  private func append(to bytes: inout [UInt8], level: Int?) {
    let inner = level.map { $0 + 1 }
    switch self {
    case .string(let text): JSONText.append(text, to: &bytes)
    case .array(let elements):
      bytes += "[".utf8
      for (index, element) in elements.enumerated() {
        if index > 0 { bytes += ",".utf8 }
        Self.breakLine(&bytes, level: inner)
        element.append(to: &bytes, level: inner)
      }
      if !elements.isEmpty { Self.breakLine(&bytes, level: level) }
      bytes += "]".utf8
    case .object(let members):
      bytes += "{".utf8
      for (index, member) in members.enumerated() {
        if index > 0 { bytes += ",".utf8 }
        Self.breakLine(&bytes, level: inner)
        JSONText.append(member.name, to: &bytes)
        bytes += (level == nil ? ":" : ": ").utf8
        member.value.append(to: &bytes, level: inner)
      }
      if !members.isEmpty { Self.breakLine(&bytes, level: level) }
      bytes += "}".utf8
    case .null, .bool, .number: bytes += (scalarText ?? "").utf8
    }
  }

  /// Deeper levels are not indented further, or the blanks could be hundreds of times the value.
  private static let maximumIndentedLevels = 16

  private static func breakLine(_ bytes: inout [UInt8], level: Int?) {
    guard let level else { return }
    bytes += "\n".utf8
    bytes += repeatElement(UInt8(ascii: " "), count: 2 * min(level, maximumIndentedLevels))
  }
}
