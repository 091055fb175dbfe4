/// The values that Kafka takes for a setting.
package enum ConfigSyntax: Sendable {
  case integer(ClosedRange<Int64>)
  case ratio
  case flag
  case oneOf([String])
  /// `*`, or pairs `PARTITION:BROKER` with commas between them.
  case replicas
  case text

  /// Java's `int`.
  static func int(from least: Int64) -> Self { .integer(least...Int64(Int32.max)) }
  /// Java's `long`.
  package static func long(from least: Int64) -> Self { .integer(least...Int64.max) }

  /// Kafka ignores white space around a value.
  static func trimmed(_ value: some StringProtocol) -> String {
    String(String(value.drop(while: \.isWhitespace)).reversed().drop(while: \.isWhitespace).reversed())
  }

  /// - Returns: the value in its usual spelling; nil: it is not valid.
  package func parse(_ text: String) -> String? {
    let value = Self.trimmed(text)
    switch self {
    case .integer(let range): return Int64(value).map(range.contains) == true ? value : nil
    case .ratio: return Double(value).map { $0 >= 0 && $0 <= 1 } == true ? value : nil
    case .flag: return ["true", "false"].first { $0 == value.lowercased() }
    case .oneOf(let words): return words.first { $0 == value }
    case .replicas: return value == "*" || value.split(separator: ",").allSatisfy(Self.isReplica) ? value : nil
    case .text: return value
    }
  }

  private static func isReplica(_ text: Substring) -> Bool {
    let numbers = trimmed(text).split(separator: ":", omittingEmptySubsequences: false)
    return numbers.count == 2 && numbers.allSatisfy { UInt64($0) != nil }
  }

  package var valueType: DescribeConfigsRequest.Config.ValueType {
    switch self {
    case .integer(let range): range.upperBound == .max ? .long : .int
    case .ratio: .double
    case .flag: .boolean
    case .oneOf(let words): words.allSatisfy { Int($0) != nil } ? .int : .string
    case .replicas: .list
    case .text: .string
    }
  }

  /// A description of the valid values, to suggest instead of an invalid one.
  package var advice: String {
    switch self {
    case .integer(let range) where range.upperBound == .max: "a whole number of at least \(range.lowerBound)"
    case .integer(let range): "a whole number from \(range.lowerBound) to \(range.upperBound)"
    case .ratio: "a number from 0 to 1"
    case .flag: "true or false"
    case .oneOf(let words): "one of \(words.joined(separator: ", "))"
    case .replicas: "*, or PARTITION:BROKER pairs with commas between them"
    case .text: "any text"
    }
  }
}
