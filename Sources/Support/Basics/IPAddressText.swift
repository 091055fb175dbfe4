import NIOCore

/// IP addresses as text and as bytes: 4 or 16, in network order.
package enum IPAddressText {
  /// The places of the address in `sockaddr_in` and `sockaddr_in6`, which are the same on Linux and Apple's systems.
  private static let placeInVersion4 = 4..<8
  private static let placeInVersion6 = 8..<24

  /// - Returns: nil when the text is no address of either kind; zones (`%eth0`) and prefixes (`/24`) are none.
  package static func bytes(of text: String) -> [UInt8]? {
    // A NUL would end the text for C and not for us.
    guard !text.utf8.contains(0), !text.utf8.contains(UInt8(ascii: "%")),
      let address = try? SocketAddress(ipAddress: text, port: 0)
    else { return nil }
    let place = address.protocol == .inet ? placeInVersion4 : placeInVersion6
    return address.withSockAddr { Array(UnsafeRawBufferPointer(start: $0, count: $1)[place]) }
  }

  /// - Returns: nil when there are neither 4 nor 16 bytes.
  package static func text(of bytes: [UInt8]) -> String? {
    try? SocketAddress(packedIPAddress: ByteBuffer(bytes: bytes), port: 0).ipAddress
  }
}
