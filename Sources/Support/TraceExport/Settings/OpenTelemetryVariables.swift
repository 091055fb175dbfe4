import Basics

/// Environment variables as OpenTelemetry defines them: an empty one counts as unset.
struct OpenTelemetryVariables {
  private let environment: [String: String]
  private(set) var warnings: [String] = []

  init(_ environment: [String: String]) { self.environment = environment }

  subscript(_ name: String) -> String? {
    let value = environment[name].map(Self.trimmed)
    return value?.isEmpty == false ? value : nil
  }

  /// `OTEL_EXPORTER_OTLP_TRACES_…`, or else `OTEL_EXPORTER_OTLP_…`.
  func exporter(_ suffix: String) -> (name: String, value: String)? {
    ["OTEL_EXPORTER_OTLP_TRACES_\(suffix)", "OTEL_EXPORTER_OTLP_\(suffix)"].lazy
      .compactMap { name in self[name].map { (name, $0) } }.first
  }

  mutating func warn(_ name: String, _ what: String) { warnings.append("\(name): \(what)") }

  mutating func bool(_ name: String) -> Bool {
    guard let text = self[name] else { return false }
    switch text.lowercased() {
    case "true": return true
    case "false": return false
    default:
      warn(name, "'\(text)' is neither true nor false; using false")
      return false
    }
  }

  func list(_ name: String) -> [String] {
    (self[name] ?? "").split(separator: ",").map { Self.trimmed(String($0)) }.filter { !$0.isEmpty }
  }

  mutating func integer(_ name: String, in range: ClosedRange<Int>) -> Int? {
    guard let text = self[name] else { return nil }
    if let number = Int(text), range.contains(number) { return number }
    warn(name, "'\(text)' is not a whole number between \(range.lowerBound) and \(range.upperBound); ignored")
    return nil
  }

  mutating func milliseconds(_ name: String, atLeast least: Int) -> Duration? {
    // A day is as good as forever.
    integer(name, in: least...86_400_000).map { .milliseconds($0) }
  }

  mutating func ratio(_ name: String) -> Double? {
    guard let text = self[name] else { return nil }
    if let number = Double(text), (0...1).contains(number) { return number }
    warn(name, "'\(text)' is not a number between 0 and 1; ignored")
    return nil
  }

  /// `key=value,key=value`, with `%2C` and the like in the values.
  ///
  /// - Parameter problem: what is wrong with a pair, without the pair itself, which may contain a secret.
  mutating func pairs(
    _ name: String, problem: (_ key: String, _ value: String) -> String? = { _, _ in nil }
  ) -> [(key: String, value: String)] {
    var pairs: [(key: String, value: String)] = []
    for (number, entry) in zip(1..., list(name)) {
      let parts = entry.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      let key = Self.trimmed(String(parts[0]))
      guard parts.count == 2, !key.isEmpty, let value = String(percentEncoded: Self.trimmed(String(parts[1]))[...])
      else {
        warn(name, "entry \(number) is not KEY=VALUE; ignored")
        continue
      }
      if let problem = problem(key, value) {
        warn(name, "entry \(number) \(problem); ignored")
      } else {
        pairs.append((key, value))
      }
    }
    return pairs
  }

  /// The pairs that HTTP allows as headers (RFC 9110 §5). The HTTP client would refuse any other with an error that quotes it.
  mutating func headers(_ name: String) -> [(key: String, value: String)] {
    pairs(name) { key, value in
      if !key.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "!#$%&'*+-.^_`|~".contains($0)) }) {
        return "has a key that is not a valid header name"
      }
      let hasControl = value.utf8.contains { $0 < 0x20 && $0 != UInt8(ascii: "\t") || $0 == 0x7F }
      return hasControl ? "has a line end or another control character in its value" : nil
    }
  }

  private static func trimmed(_ text: String) -> String {
    let isBlank = { (character: Character) in character.isWhitespace }
    return String(text.drop(while: isBlank).reversed().drop(while: isBlank).reversed())
  }
}
