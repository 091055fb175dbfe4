/// A decimal number as its digits, and as the big-endian two's complement that Avro and Confluent's Protobuf type store.
struct ExactDecimal {
  /// PostgreSQL's largest declared precision. Changing the base takes quadratic time, so it needs a bound.
  static let maximumDigits = 1000
  /// Enough for `maximumDigits`.
  static let maximumBytes = 416
  private static let digitsPerLimb = 15
  private static let limbBase = 1_000_000_000_000_000

  private let isNegative: Bool
  /// No leading zeros, so zero has none at all.
  private var digits: Substring
  /// How many of the digits follow the point.
  private(set) var scale: Int

  var precision: Int { max(1, digits.utf8.count) }

  init?(_ text: String) {
    guard text.utf8.count <= 3 * Self.maximumDigits else { return nil }
    isNegative = text.hasPrefix("-")
    let parts = text.dropFirst(isNegative ? 1 : 0).lowercased().split(separator: "e", omittingEmptySubsequences: false)
    let halves = parts[0].split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count <= 2, let exponent = parts.count == 2 ? Int16(parts[1]) : 0,
      halves.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy(\.isDigit) })
    else { return nil }
    digits = halves.joined().drop { $0 == "0" }
    scale = (halves.count == 2 ? halves[1].count : 0) - Int(exponent)
    guard scale.magnitude <= Self.maximumDigits, precision <= Self.maximumDigits else { return nil }
  }

  init(unscaled bytes: ArraySlice<UInt8>, scale: Int) throws {
    guard bytes.count <= Self.maximumBytes, scale.magnitude <= Self.maximumDigits else {
      throw SchemaError("a decimal has more than \(Self.maximumDigits) digits")
    }
    self.scale = scale
    isNegative = (bytes.first ?? 0) >= 0x80
    var limbs: [Int] = []
    for byte in isNegative ? Self.negated(Array(bytes)) : Array(bytes) {
      var carry = Int(byte)
      for index in limbs.indices {
        carry += limbs[index] << 8
        limbs[index] = carry % Self.limbBase
        carry /= Self.limbBase
      }
      if carry > 0 { limbs.append(carry) }
    }
    digits = limbs.reversed().map { String($0 + Self.limbBase).suffix(Self.digitsPerLimb) }.joined().drop { $0 == "0" }
  }

  var text: String {
    let sign = isNegative && !digits.isEmpty ? "-" : ""
    let padded = String(repeating: "0", count: max(0, max(0, scale) + 1 - digits.utf8.count)) + digits
    if scale <= 0 { return sign + padded + (scale == 0 ? "" : "e\(-scale)") }
    return "\(sign)\(padded.dropLast(scale)).\(padded.suffix(scale))"
  }

  /// The fewest bytes that hold the digits and the sign.
  var unscaled: [UInt8] {
    var reversed: [UInt8] = []
    for digit in digits.utf8 {
      var carry = Int(digit - UInt8(ascii: "0"))
      for index in reversed.indices {
        carry += Int(reversed[index]) * 10
        reversed[index] = UInt8(carry & 0xFF)
        carry >>= 8
      }
      if carry > 0 { reversed.append(UInt8(carry)) }
    }
    let magnitude: [UInt8] = [0] + reversed.reversed()
    let bytes = isNegative ? Self.negated(magnitude) : magnitude
    return bytes.count > 1 && (bytes[0] ^ bytes[1]) < 0x80 ? Array(bytes.dropFirst()) : bytes
  }

  /// - Returns: nil if that would round.
  func rescaled(to newScale: Int) -> ExactDecimal? {
    var result = self
    result.scale = newScale
    if newScale < scale {
      guard digits.suffix(scale - newScale).allSatisfy({ $0 == "0" }) else { return nil }
      result.digits = digits.dropLast(scale - newScale)
    } else if !digits.isEmpty {
      result.digits += String(repeating: "0", count: newScale - scale)
    }
    return result
  }

  private static func negated(_ bytes: [UInt8]) -> [UInt8] {
    var result = bytes.map { ~$0 }
    for index in result.indices.reversed() {
      result[index] &+= 1
      if result[index] != 0 { break }
    }
    return result
  }
}
