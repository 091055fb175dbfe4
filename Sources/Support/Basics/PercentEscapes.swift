// FoundationEssentials has percent escapes (RFC 3986 §2.1) only inside its URL types.

extension Sequence<UInt8> {
  /// The bytes as one component of a URL: all but the unreserved characters are escaped.
  package var percentEncoded: String { percentEncoded(keeping: \.isUnreserved) }

  /// - Parameter isKept: whether a byte needs no escape. It may hold only for ASCII.
  package func percentEncoded(keeping isKept: (UInt8) -> Bool) -> String {
    var encoded: [UInt8] = []
    for byte in self {
      if isKept(byte) {
        encoded.append(byte)
      } else {
        encoded += ((byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)).utf8
      }
    }
    return String(decoding: encoded, as: UTF8.self)
  }
}

extension StringProtocol {
  package var percentEncoded: String { Array(utf8).percentEncoded }

  /// The bytes that the text stands for. A `%` without two digits is stray, and stands for itself.
  package var percentDecoded: (bytes: [UInt8], hasStrayPercent: Bool) {
    var rest = Array(utf8)[...]
    var bytes: [UInt8] = []
    var hasStrayPercent = false
    while let byte = rest.popFirst() {
      let isPercent = byte == UInt8(ascii: "%")
      if isPercent, let high = rest.first?.hexDigitValue, let low = rest.dropFirst().first?.hexDigitValue {
        bytes.append(high << 4 | low)
        rest = rest.dropFirst(2)
      } else {
        bytes.append(byte)
        hasStrayPercent = hasStrayPercent || isPercent
      }
    }
    return (bytes, hasStrayPercent)
  }
}

extension String {
  /// Returns nil unless the text is percent-encoded UTF-8.
  package init?(percentEncoded text: Substring) {
    guard case (let bytes, hasStrayPercent: false) = text.percentDecoded else { return nil }
    self.init(validating: bytes, as: UTF8.self)
  }
}

extension UInt8 {
  /// Whether this character needs no escape anywhere in a URL (RFC 3986 §2.3).
  package var isUnreserved: Bool {
    switch Unicode.Scalar(self) {
    case "a"..."z", "A"..."Z", "0"..."9", "-", ".", "_", "~": true
    default: false
    }
  }
}
