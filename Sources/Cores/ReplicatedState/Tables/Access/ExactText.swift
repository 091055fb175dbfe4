/// A name that is compared by its bytes, as Kafka compares it. `String` takes canonically equivalent texts for one, so a user
/// whose name has the other form would get someone else's rights.
package struct ExactText: PageKey, Comparable, CustomStringConvertible, ExpressibleByStringLiteral {
  package let text: String

  package init(_ text: String) { self.text = text }
  package init(stringLiteral text: String) { self.text = text }

  package var description: String { text }
  package var byteCount: Int { text.utf8.count }

  package static func == (left: Self, right: Self) -> Bool {
    // The first comparison is much quicker, and settles most collisions in a dictionary.
    left.text == right.text && left.text.utf8.elementsEqual(right.text.utf8)
  }

  package static func < (left: Self, right: Self) -> Bool {
    left.text.utf8.lexicographicallyPrecedes(right.text.utf8)
  }

  /// - Parameter field: what the text is, for the message.
  /// - Returns: why it cannot be stored; nil if it can.
  func problem(as field: String, maximumBytes: Int) -> String? {
    if text.isEmpty { return "\(field) is empty" }
    if byteCount > maximumBytes { return "\(field) has \(byteCount) bytes, more than \(maximumBytes)" }
    return text.utf8.contains { $0 < 0x20 || $0 == 0x7F } ? "\(field) has a control character" : nil
  }
}
