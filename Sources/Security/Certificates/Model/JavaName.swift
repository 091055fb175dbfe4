import Basics
import SwiftASN1
import X509

/// A subject as Java 17's `X500Principal.getName()` spells it (RFC 2253), which is Kafka's default principal.
///
/// It is made from the certificate's own bytes, because `DistinguishedName` replaces those that are not UTF-8.
enum JavaName {
  /// Any other attribute is written as its number and the hexadecimal digits of its DER.
  private static let keywords = [
    "2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O",
    "2.5.4.11": "OU", "0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
  ]
  /// Java 17 reads all of these as UTF-8, even a BMPString. It writes other types in hexadecimal.
  private static let textTypes: [ASN1Identifier] = [
    .utf8String, .printableString, .teletexString, .ia5String, .generalString, .bmpString,
  ]

  static func subject(of certificate: Certificate) throws -> String {
    // The signature's algorithm, the issuer and the validity are the sequences before it (RFC 5280 §4.1).
    let sequences = try children(of: DER.parse(certificate.tbsCertificateBytes)).filter { $0.identifier == .sequence }
    guard let subject = sequences.dropFirst(3).first else { throw ASN1Error.invalidASN1Object(reason: "no subject") }
    return try text(of: subject)
  }

  /// The last part of the name comes first. The attributes within a part keep their order.
  static func text(of name: ASN1Node) throws -> String {
    try children(of: name).reversed()
      .map { try children(of: $0).map(attribute).joined(separator: "+") }
      .joined(separator: ",")
  }

  private static func attribute(_ node: ASN1Node) throws -> String {
    let parts = children(of: node)
    guard parts.count == 2 else { throw ASN1Error.invalidASN1Object(reason: "an attribute needs a type and a value") }
    let type = dotted(try ASN1ObjectIdentifier(derEncoded: parts[0]))
    let value = parts[1]
    guard let keyword = keywords[type], textTypes.contains(value.identifier), case .primitive(let bytes) = value.content
    else { return "\(keywords[type] ?? type)=#\(value.encodedBytes.hexadecimal)" }
    return "\(keyword)=\(escaped(decoded(bytes)))"
  }

  /// swift-asn1 reads 2.999 as 26.39, but no first number is above 2 (X.690 §8.19.4).
  private static func dotted(_ identifier: ASN1ObjectIdentifier) -> String {
    var numbers = identifier.oidComponents
    if numbers[0] > 2 {
      numbers[1] += (numbers[0] - 2) * 40
      numbers[0] = 2
    }
    return numbers.map { String($0) }.joined(separator: ".")
  }

  /// Java replaces an encoded surrogate by one U+FFFD, where Swift would replace each of its bytes.
  private static func decoded(_ bytes: ArraySlice<UInt8>) -> String {
    var rest = bytes
    var result: [UInt8] = []
    while let byte = rest.popFirst() {
      if byte == 0xED, let second = rest.first, 0xA0...0xBF ~= second {
        rest.removeFirst()
        if let third = rest.first, UTF8.isContinuation(third) { rest.removeFirst() }
        result += "\u{FFFD}".utf8
      } else {
        result.append(byte)
      }
    }
    return String(decoding: result, as: UTF8.self)
  }

  /// Java escapes more than RFC 2253 asks for: `=` and `#` anywhere, and all spaces and carriage returns at either end.
  private static func escaped(_ text: String) -> String {
    let scalars = Array(text.unicodeScalars)
    let inner = scalars.indices.filter { scalars[$0] != " " && scalars[$0] != "\r" }
    let start = inner.first ?? scalars.count
    let end = inner.last ?? 0
    return scalars.enumerated().map { index, scalar -> String in
      if scalar == "\0" { return "\\00" }
      let needsEscape = index < start || index > end || ",=+<>#;\"\\".unicodeScalars.contains(scalar)
      return (needsEscape ? "\\" : "") + String(scalar)
    }.joined()
  }

  private static func children(of node: ASN1Node) -> [ASN1Node] {
    if case .constructed(let nodes) = node.content { Array(nodes) } else { [] }
  }
}
