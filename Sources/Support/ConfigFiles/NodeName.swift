/// The rules for node names, which must fit a DNS label sequence, a certificate and gossip.
package enum NodeName {
  /// The maximum length of a DNS name, which gossip also accepts.
  package static let maximumBytes = 253
  package static let rule = "1 to \(maximumBytes) letters, digits, hyphens, dots and underscores"

  package static func isValid(_ name: String) -> Bool {
    (1...maximumBytes).contains(name.utf8.count) && name.utf8.allSatisfy(isAllowed)
  }

  package static func isAllowed(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"):
      true
    default: false
    }
  }
}
