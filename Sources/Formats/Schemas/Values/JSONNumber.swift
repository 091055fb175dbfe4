/// The value of a JSON number, for exact comparisons in linear time. `1.0` and `10e-1` are equal.
struct JSONNumber: Comparable, Sendable {
  /// Exponents stop at this magnitude, so that sums of them cannot overflow.
  private static let maximumExponent = 1 << 56
  /// Ten times a remainder of this many digits fits 128 bits.
  private static let maximumDivisorDigits = 37

  /// It is -1, 0 or 1.
  let sign: Int
  /// The digits are values from 0 to 9, without zeros at either end.
  private var digits: [UInt8] = []
  /// The power of ten of the last digit.
  private var exponent = 0

  init?(_ json: ExactJSON) {
    guard case .number(let text) = json else { return nil }
    self.init(text: text)
  }

  /// - Parameter text: a number in JSON's syntax.
  init(text: String) {
    let mantissa = text.utf8.prefix { $0 | 0x20 != UInt8(ascii: "e") }
    let power = text.utf8[mantissa.endIndex...]
    for byte in power where byte.isDigit {
      exponent = min(Self.maximumExponent, exponent * 10 + Int(byte - UInt8(ascii: "0")))
    }
    if power.contains(UInt8(ascii: "-")) { exponent = -exponent }
    var isFraction = false
    for byte in mantissa {
      if isFraction { exponent -= 1 }
      if byte == UInt8(ascii: ".") { isFraction = true }
      if byte.isDigit, byte != UInt8(ascii: "0") || !digits.isEmpty { digits.append(byte - UInt8(ascii: "0")) }
    }
    while digits.last == 0 {
      digits.removeLast()
      exponent += 1
    }
    if digits.isEmpty { exponent = 0 }
    sign = digits.isEmpty ? 0 : mantissa.first == UInt8(ascii: "-") ? -1 : 1
  }

  var isWhole: Bool { exponent >= 0 }
  var canDivide: Bool { sign > 0 && digits.count <= Self.maximumDivisorDigits }

  /// Equal numbers have the same text.
  var text: String {
    let figures = String(decoding: digits.map { $0 + UInt8(ascii: "0") }, as: UTF8.self)
    return sign == 0 ? "0" : "\(sign < 0 ? "-" : "")\(figures)e\(exponent)"
  }

  /// - Parameter divisor: a number that ``canDivide``.
  func isMultiple(of divisor: JSONNumber) -> Bool {
    guard exponent >= divisor.exponent else { return sign == 0 }
    let modulus = divisor.digits.reduce(UInt128.zero) { $0 * 10 + UInt128($1) }
    // The divisor has fewer factors of 2 and 5 than bits, so further zeros change nothing.
    let zeros = repeatElement(UInt8.zero, count: min(exponent - divisor.exponent, UInt128.bitWidth))
    return (digits + zeros).reduce(UInt128.zero) { ($0 * 10 + UInt128($1)) % modulus } == 0
  }

  static func < (left: JSONNumber, right: JSONNumber) -> Bool {
    guard left.sign == right.sign else { return left.sign < right.sign }
    return left.sign < 0 ? right.isNearerToZero(than: left) : left.isNearerToZero(than: right)
  }

  private func isNearerToZero(than other: JSONNumber) -> Bool {
    let difference = digits.count + exponent - other.digits.count - other.exponent
    return difference == 0 ? digits.lexicographicallyPrecedes(other.digits) : difference < 0
  }
}
