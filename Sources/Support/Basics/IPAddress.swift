/// An address of IPv4 or IPv6 in network order.
struct IPAddress: Hashable {
  /// 4 or 16.
  let bytes: [UInt8]

  init?(_ text: String) {
    guard let bytes = IPAddressText.bytes(of: text) else { return nil }
    // `::ffff:10.0.0.1` is 10.0.0.1.
    let isMapped = bytes.starts(with: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF])
    self.bytes = isMapped ? Array(bytes.suffix(4)) : bytes
  }

  var isLoopback: Bool {
    bytes.count == 4 ? bytes[0] == 127 : bytes.last == 1 && bytes.dropLast().allSatisfy { $0 == 0 }
  }

  /// Whether the host is this machine, as far as that can be told without resolving a name.
  static func isLoopback(host: String) -> Bool {
    host.lowercased() == "localhost" || IPAddress(host)?.isLoopback == true
  }

  func isWithin(_ network: IPAddress, prefix: Int) -> Bool {
    guard bytes.count == network.bytes.count else { return false }
    return (0..<prefix).allSatisfy { (bit: Int) in
      // As one expression, this takes the type checker 20 seconds.
      let difference: UInt8 = bytes[bit / 8] ^ network.bytes[bit / 8]
      let mask: UInt8 = 0x80 >> UInt8(bit % 8)
      return difference & mask == 0
    }
  }
}

extension HTTPURL {
  package var isLoopback: Bool { IPAddress.isLoopback(host: host) }
}
