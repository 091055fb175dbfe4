/// Hands out the values of a properties file, remembers which were asked for, and words errors with their place.
struct PropertyReader {
  struct Value {
    var key: String
    var text: String
    /// File, line and key.
    var place: String

    func refused(_ problem: String) -> KafkaClientError { KafkaClientError(isTransient: false, "\(place): \(problem)") }

    /// For errors. A stray backslash joins the next line to a value, and that line may have a password.
    var shown: String {
      text.allSatisfy { $0.isLetter || $0.isNumber || "-_.".contains($0) } ? "'\(text)'" : "this value"
    }
  }

  /// No Java program reads these, so a backslash in them is a backslash.
  private static let literalKeys: Set = ["sasl.username", "sasl.password"]

  let file: String
  private var unread: [String: JavaProperties.Entry]
  private let providers: ConfigProviders

  init(_ properties: JavaProperties, file: String) {
    (self.file, providers, unread) = (file, ConfigProviders(properties), properties.entries)
    for key in providers.keys { unread[key] = nil }
  }

  /// The first of the spellings that has a value; the others stay unread. It is trimmed, as Kafka trims all values.
  mutating func take(_ keys: String..., allowsEmpty: Bool = false) throws(KafkaClientError) -> Value? {
    for key in keys {
      guard let entry = unread.removeValue(forKey: key) else { continue }
      var value = Value(key: key, text: "", place: "\(file), line \(entry.line), \(key)")
      guard let text = Self.literalKeys.contains(key) ? entry.literal : entry.value else {
        throw value.refused(#"\u is not followed by four hexadecimal digits: write a backslash as \\"#)
      }
      do { value.text = try providers.resolve(text).trimmed } catch { throw value.refused(error.description) }
      if allowsEmpty || !value.text.isEmpty { return value }
    }
    return nil
  }

  /// In the file's order. What does not look like a setting may be a piece of a secret, and is named by its line.
  var unreadKeys: [String] {
    unread.sorted { $0.value.line < $1.value.line }.map { key, entry in
      let isPlain = key.allSatisfy { $0.isLowercase || $0.isNumber || "-_.".contains($0) }
      return isPlain && !key.isEmpty && !entry.literal.isEmpty ? key : "line \(entry.line)"
    }
  }
}
