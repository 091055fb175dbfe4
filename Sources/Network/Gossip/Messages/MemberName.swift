/// A member's name, unique in its cluster. Names are compared byte by byte, as in memberlist and Serf: Swift's strings
/// would treat two spellings of "é" as one member.
package struct MemberName: Hashable, Comparable, Sendable, CustomStringConvertible {
  package var text: String

  package init(_ text: String) { self.text = text }

  package var description: String { text }

  package static func == (left: Self, right: Self) -> Bool { left.text.utf8.elementsEqual(right.text.utf8) }

  package static func < (left: Self, right: Self) -> Bool { left.text.utf8.lexicographicallyPrecedes(right.text.utf8) }

  package func hash(into hasher: inout Hasher) {
    var text = text
    text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
  }
}

/// Where a member gossips, over UDP and TCP: an IP address and a port.
///
/// An IPv4 address may come in 4 bytes or in 16, as `::ffff:10.0.0.1` (RFC 4291 §2.5.5.2). Agents of Serf take the two for
/// different addresses, and one that listens on 0.0.0.0 tells the long form of itself. So the bytes are passed on as they
/// came, and compared by what they mean.
package struct GossipAddress: Hashable, Sendable {
  package var bytes: [UInt8]
  package var port: UInt16

  package init(bytes: [UInt8], port: UInt16) {
    self.bytes = bytes
    self.port = port
  }

  static let prefixOfIPv4: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]

  /// 4 bytes for IPv4, 16 for IPv6.
  package var host: ArraySlice<UInt8> {
    bytes.count == 16 && bytes.starts(with: Self.prefixOfIPv4) ? bytes.suffix(4) : bytes[...]
  }

  package static func == (left: Self, right: Self) -> Bool { left.port == right.port && left.host == right.host }

  package func hash(into hasher: inout Hasher) {
    hasher.combine(host)
    hasher.combine(port)
  }
}
