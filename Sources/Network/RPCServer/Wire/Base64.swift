import FoundationEssentials

/// Base64 (RFC 4648, section 4) for `-bin` metadata. Encoding leaves the padding out, as gRPC advises senders; decoding
/// takes it or leaves it, as gRPC demands of receivers.
package enum Base64 {
  static func encode(_ bytes: some Sequence<UInt8>) -> String {
    var text = Data(bytes).base64EncodedString()
    while text.last == "=" { text.removeLast() }
    return text
  }

  /// Returns `nil` for a character outside of the alphabet, misplaced padding or an impossible length.
  package static func decode(_ text: some StringProtocol) -> [UInt8]? {
    // Foundation demands the padding, but also takes it in wrong places: it reads `====` as one byte.
    let letters = Data(text.utf8.prefix { $0 != UInt8(ascii: "=") })
    let padded = letters + repeatElement(UInt8(ascii: "="), count: (4 - letters.count % 4) % 4)
    guard text.utf8.count == letters.count || text.utf8.elementsEqual(padded) else { return nil }
    return Data(base64Encoded: padded).map(Array.init)
  }
}
