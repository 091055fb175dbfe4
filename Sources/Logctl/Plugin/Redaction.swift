import FoundationEssentials
import KubernetesClient

/// Removes the places where people write credentials into Kubernetes objects.
enum Redaction {
  private static let mark = "REDACTED"
  /// These hold free text for programs and drivers.
  private static let hiddenFields: Set<String> = [
    "command", "args", "httpHeaders", "httpGet", "volumeAttributes", "options", "managedFields",
  ]

  static func text(of objects: [KubernetesObject]) throws -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes, .prettyPrinted]
    return String(decoding: try encoder.encode(objects.map { self.redacted($0.content) }), as: UTF8.self) + "\n"
  }

  static func isOwnContainer(_ container: JSONValue) -> Bool {
    ["logd", "operator"].contains(container["name"]?.string)
  }

  /// Removes the user and the password from every URL.
  static func withoutLogins(_ text: String) -> String {
    text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map { bytes in
      let line = String(decoding: bytes, as: UTF8.self)
      return bytes.contains(UInt8(ascii: "@")) ? line.replacing(#/://[^\s/"]+@/#, with: "://\(self.mark)@") : line
    }.joined(separator: "\n")
  }

  private static func redacted(_ value: JSONValue, in field: String = "") -> JSONValue {
    switch value {
    case .array(let elements): return .array(elements.map { self.redacted($0, in: field) })
    case .object(let members):
      return .object(
        members.reduce(into: [:]) { result, member in
          let isHidden = self.isHidden(member.key, in: field)
          result[member.key] = isHidden ? .string(self.mark) : self.redacted(member.value, in: member.key)
        })
    default: return value
    }
  }

  private static func isHidden(_ key: String, in field: String) -> Bool {
    // That includes kubectl's copy of the whole object.
    if field.lowercased().hasSuffix("annotations") { return !key.hasPrefix("proglog.io/") }
    return self.hiddenFields.contains(key) || field == "env" && key == "value"
      || field == "terminated" && key == "message"
  }
}
