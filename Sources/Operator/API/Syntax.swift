import Basics
import Certificates
import ConfigFiles

/// The syntax of names, addresses and keys in Kubernetes and in certificates. The CRD has the same rules, as far as
/// patterns can express them.
enum Syntax {
  /// RFC 1123: of a Service, a user, one part of a host's name.
  static func isLabel(_ text: String) -> Bool { text.utf8.count <= 63 && isNamePart(text[...]) }

  /// Whether the text can name a client: `alice`, `ada@example.com`. It must fit a certificate's common name (RFC 5280:
  /// 64 characters) and have no characters that could be mistaken for something else.
  static func isUserName(_ text: String) -> Bool {
    guard let first = text.utf8.first, let last = text.utf8.last else { return false }
    return text.utf8.count <= 64 && isAlphanumeric(first) && isAlphanumeric(last)
      && text.utf8.allSatisfy { isAlphanumeric($0) || "-_.@+".utf8.contains($0) }
  }

  /// Whether the text is a valid name for most kinds of objects.
  static func isObjectName(_ text: String) -> Bool {
    text.utf8.count <= 253 && text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy(isNamePart)
  }

  /// The key of a label or an annotation: `zone`, `example.com/zone`.
  static func isKey(_ text: String) -> Bool {
    let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    guard let name = parts.last, !name.isEmpty, isLabelValue(String(name)) else { return false }
    return parts.count == 1 || isObjectName(String(parts[0]))
  }

  /// The value of a label, which may be empty.
  static func isLabelValue(_ text: String) -> Bool {
    guard let first = text.utf8.first, let last = text.utf8.last else { return true }
    return text.utf8.count <= 63 && isAlphanumeric(first) && isAlphanumeric(last)
      && text.utf8.allSatisfy { isAlphanumeric($0) || "-_.".utf8.contains($0) }
  }

  /// Whether every version of Kubernetes accepts the text as the name of an environment variable.
  static func isVariableName(_ text: String) -> Bool {
    guard let first = text.utf8.first, !(UInt8(ascii: "0")...UInt8(ascii: "9")).contains(first) else { return false }
    return text.utf8.allSatisfy { isAlphanumeric($0) || "-_.".utf8.contains($0) }
  }

  static func isIPAddress(_ text: String) -> Bool { (try? AlternativeName(ip: text)) != nil }

  /// A host that a certificate may be for, the first label of which may be `*`.
  static func isHostPattern(_ text: String) -> Bool { (try? AlternativeName(dns: text)) != nil }

  /// Whether logd tells clients of this name or IP address, and a certificate can hold it.
  static func isAdvertisable(_ host: String) -> Bool {
    HostPort.fault(inAdvertised: host) == nil && (isHostPattern(host) || isIPAddress(host))
  }

  /// An address and how many of its first bits count, such as `203.0.113.0/24`.
  static func isCIDR(_ text: String) -> Bool {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 2, case .ip(let bytes) = try? AlternativeName(ip: String(parts[0])),
      let length = number(parts[1])
    else { return false }
    return length <= bytes.count * 8
  }

  /// Every duration of every resource is read as logd reads its own: `500ms`, `1h30m`, `7d`.
  static func duration(_ text: String) -> Duration? { try? ConfigFiles.Quantity.duration(text) }

  /// The maximum length of a topic's name, in characters.
  static let longestTopicName = 249

  /// Kafka's rule: letters, digits, `.`, `_` and `-`.
  static func isPartOfTopicName(_ text: String) -> Bool {
    text.utf8.allSatisfy { isAlphanumeric($0) || "-_.".utf8.contains($0) }
  }

  /// Protobuf's serializers name subjects after the paths of imported files.
  static func isPartOfSubject(_ text: String) -> Bool { isPartOfTopicName(text.filter { $0 != "/" }) }

  static func isSubjectPrefix(_ text: String) -> Bool {
    text.utf8.first.map(isAlphanumeric) == true && isPartOfSubject(text)
  }

  static func isTopicName(_ text: String) -> Bool {
    (1...longestTopicName).contains(text.utf8.count) && isPartOfTopicName(text) && text != "." && text != ".."
  }

  /// Digits alone: `Int` would take a sign.
  private static func number(_ text: Substring) -> Int? {
    text.utf8.allSatisfy((UInt8(ascii: "0")...UInt8(ascii: "9")).contains) ? Int(text) : nil
  }

  private static func isNamePart(_ text: Substring) -> Bool {
    guard let first = text.utf8.first, let last = text.utf8.last else { return false }
    return isLowercaseOrDigit(first) && isLowercaseOrDigit(last)
      && text.utf8.allSatisfy { isLowercaseOrDigit($0) || $0 == UInt8(ascii: "-") }
  }

  private static func isLowercaseOrDigit(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"): true
    default: false
    }
  }

  private static func isAlphanumeric(_ byte: UInt8) -> Bool {
    isLowercaseOrDigit(byte) || (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
  }
}

/// A Kubernetes quantity, such as `500m`, `1.5` or `10Gi`, as an exact number of thousandths. Two spellings of one
/// amount are equal: the API server stores `0.5` as `500m` and `1024Mi` as it came.
struct Quantity: Sendable, Hashable, Comparable {
  private let thousandths: Int64

  /// Nil for what is no quantity, is negative, finer than a thousandth, or above 9 Pi or so.
  init?(_ text: String) {
    func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
    let whole = text.utf8.prefix(while: isDigit)
    let rest = text.utf8[whole.endIndex...]
    let hasPoint = rest.first == UInt8(ascii: ".")
    let fraction = rest.dropFirst(hasPoint ? 1 : 0).prefix(while: isDigit)
    guard !whole.isEmpty, hasPoint != fraction.isEmpty, let scale = Self.scales[String(text[fraction.endIndex...])]
    else { return nil }
    // 1.5Gi = 15 × 2^30 × 1000 / 10: multiply first, and insist on no remainder.
    guard fraction.count <= 9, let number = Int64(String(Substring(whole)) + String(Substring(fraction))) else {
      return nil
    }
    let divisor = fraction.reduce(Int64(1)) { product, _ in product * 10 }
    let (high, low) = number.multipliedFullWidth(by: scale)
    guard high >= 0, high < divisor else { return nil }
    // Unsigned, for what needs 64 bits is still a quotient; as a signed one it would stop the process.
    let (quotient, remainder) = UInt64(divisor).dividingFullWidth((UInt64(high), low))
    guard remainder == 0, let thousandths = Int64(exactly: quotient) else { return nil }
    self.thousandths = thousandths
  }

  var isWhole: Bool { thousandths.isMultiple(of: 1000) }
  var isPositive: Bool { thousandths > 0 }
  /// The amount without its fraction.
  var whole: UInt64 { UInt64(thousandths / 1000) }

  /// Writes a number of bytes exactly, with the largest suffix that allows it.
  static func text(bytes: UInt64) -> String {
    let units = scales.mapValues { UInt64($0 / 1000) }.filter { $0.value > 0 && bytes.isMultiple(of: $0.value) }
    return units.max { $0.value < $1.value }.map { "\(bytes / $0.value)\($0.key)" } ?? "\(bytes)"
  }

  /// Nil when the sum is too large.
  static func + (left: Quantity, right: Quantity) -> Quantity? {
    let (sum, isTooLarge) = left.thousandths.addingReportingOverflow(right.thousandths)
    return isTooLarge ? nil : Quantity(thousandths: sum)
  }

  private init(thousandths: Int64) { self.thousandths = thousandths }

  static func < (left: Quantity, right: Quantity) -> Bool { left.thousandths < right.thousandths }

  /// In thousandths, by suffix.
  private static let scales: [String: Int64] = [
    "m": 1, "": 1000, "k": 1_000_000, "M": 1_000_000_000, "G": 1_000_000_000_000, "T": 1_000_000_000_000_000,
    "P": 1_000_000_000_000_000_000, "Ki": 1000 << 10, "Mi": 1000 << 20, "Gi": 1000 << 30, "Ti": 1000 << 40,
    "Pi": 1000 << 50,
  ]
}
