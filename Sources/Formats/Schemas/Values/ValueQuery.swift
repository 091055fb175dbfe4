import Basics

/// A search in decoded values.
package struct ValueQuery: Sendable {
  private var needle: [UInt8]?
  private var ignoresCase = false
  private var field: (path: [String], value: String)?

  /// Finds a part of a field's name or of a scalar.
  package init(text: String, ignoresCase: Bool = false) {
    needle = Array((ignoresCase ? text.lowercased() : text).utf8)
    self.ignoresCase = ignoresCase
  }

  /// Finds a whole scalar at a path such as `items.sku` (any element) or `items.0.sku`.
  package init(path: String, equals value: String) {
    field = (path.split(separator: ".").map(String.init), value)
  }

  /// Reads a search box: `a.b=v` is a path or a text, since a value may have an equals sign too.
  package init(_ typed: String, ignoresCase: Bool = false) {
    self.init(text: typed, ignoresCase: ignoresCase)
    guard let sign = typed.firstIndex(of: "="), sign != typed.startIndex else { return }
    field = ValueQuery(path: String(typed[..<sign]), equals: String(typed[sign...].dropFirst())).field
  }

  package func matches(_ value: ExactJSON) -> Bool {
    if let field, has(field.value, at: field.path[...], in: value) { return true }
    guard let needle else { return false }
    return needle.isEmpty || has(needle, in: value)
  }

  /// Finds in undecoded JSON what a search of its bytes misses: a field, or a text that its writer has escaped.
  package func matches(json bytes: some Collection<UInt8>) -> Bool {
    guard let first = bytes.first(where: { $0 > UInt8(ascii: " ") }), "{[\"".utf8.contains(first),
      field != nil || bytes.contains(UInt8(ascii: "\\")), let value = try? ExactJSON(parsing: Array(bytes))
    else { return false }
    return matches(value)
  }

  private func has(_ wanted: String, at path: ArraySlice<String>, in value: ExactJSON) -> Bool {
    switch value {
    case .array(let elements):
      guard let index = path.first.flatMap({ Int($0) }) else {
        return elements.contains { has(wanted, at: path, in: $0) }
      }
      return elements.indices.contains(index) && has(wanted, at: path.dropFirst(), in: elements[index])
    case .object(let members):
      guard let step = path.first else { return false }
      return members.contains { member in
        guard member.name.hasPrefix(step) else { return false }
        // The keys of maps may have dots of their own.
        let steps = member.name == step ? [step] : member.name.split(separator: ".").map(String.init)
        return path.starts(with: steps) && has(wanted, at: path.dropFirst(steps.count), in: member.value)
      }
    case .number(let text):
      // 12.5 finds 12.50. Doubles rule out most numbers cheaply, but would confuse long ones.
      guard path.isEmpty, Double(text) == Double(wanted), let number = ExactDecimal(text) else { return false }
      return ExactDecimal(wanted)?.rescaled(to: number.scale)?.text == number.text
    default:
      return path.isEmpty
        && (ignoresCase ? value.scalarText?.lowercased() == wanted.lowercased() : value.scalarText == wanted)
    }
  }

  private func has(_ needle: [UInt8], in value: ExactJSON) -> Bool {
    switch value {
    case .array(let elements): elements.contains { has(needle, in: $0) }
    case .object(let members): members.contains { has(needle, in: $0.name) || has(needle, in: $0.value) }
    default: has(needle, in: value.scalarText ?? "")
    }
  }

  private func has(_ needle: [UInt8], in text: String) -> Bool {
    var text = ignoresCase ? text.lowercased() : text
    return text.withUTF8 { bytes in
      needle.withUnsafeBytes { UnsafeRawBufferPointer(bytes).range(ofBytes: $0) != nil }
    }
  }
}
