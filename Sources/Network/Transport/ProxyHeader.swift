import NIOCore

/// The header with which a load balancer names its client. Section numbers refer to HAProxy's `proxy-protocol.txt`.
enum ProxyHeader: Equatable {
  /// The bytes are those of another protocol. No valid start of gRPC, HTTP, Kafka, TLS or Raft has either signature.
  case absent
  case incomplete
  case invalid(String)
  /// The client is nil if the balancer calls for itself, as in a health check, or for a client without a TCP address.
  case complete(client: SocketAddress?, bytes: Int)

  /// Version 2 could have 64 KiB, but is meant to fit into one TCP segment. This bounds what a waiting connection holds.
  static let maximumBytes = 4 << 10
  static let textSignature = Array("PROXY ".utf8)
  static let binarySignature = Array("\r\n\r\n\0\r\nQUIT\n".utf8)
  private static let maximumLineBytes = 107

  /// - Parameter input: all that a connection has sent so far.
  init(parsing input: ByteBuffer) {
    let bytes = input.readableBytesView
    if bytes.starts(with: Self.textSignature) {
      self = Self.text(Array(bytes.prefix(Self.maximumLineBytes)))
    } else if bytes.starts(with: Self.binarySignature) {
      self = Self.binary(input)
    } else {
      self = Self.textSignature.starts(with: bytes) || Self.binarySignature.starts(with: bytes) ? .incomplete : .absent
    }
  }

  // MARK: Version 1 (section 2.1)

  private static func text(_ bytes: [UInt8]) -> Self {
    let lineEnd = "\r\n".utf8
    guard let end = bytes.indices.first(where: { bytes[$0...].starts(with: lineEnd) }) else {
      return bytes.count < maximumLineBytes ? .incomplete : .invalid("its line is too long")
    }
    let words = bytes[textSignature.count..<end].split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
      .map { String(decoding: $0, as: UTF8.self) }
    if words[0] == "UNKNOWN" { return .complete(client: nil, bytes: end + lineEnd.count) }
    guard words.count == 5, let client = address(words[1], port: words[3], family: words[0]),
      address(words[2], port: words[4], family: words[0]) != nil
    else { return .invalid("its line does not have two addresses and ports of TCP4 or TCP6") }
    return .complete(client: client, bytes: end + lineEnd.count)
  }

  private static func address(_ host: String, port: String, family: String) -> SocketAddress? {
    // The parsers would also take a sign, leading zeros, a zone, and anything after a zero byte.
    guard let number = UInt16(port), "\(number)" == port, host.allSatisfy({ $0.isHexDigit || ".:".contains($0) }),
      let address = try? SocketAddress(ipAddress: host, port: Int(number))
    else { return nil }
    return family == (address.protocol == .inet ? "TCP4" : "TCP6") ? address : nil
  }

  // MARK: Version 2 (section 2.2)

  private enum Command: UInt8 {
    case local = 0x20
    case proxy = 0x21
  }

  private enum Family: UInt8 { case unspecified, ipv4, ipv6, unix }

  private enum SocketType: UInt8 { case unspecified, stream, datagram }

  /// Optional fields after the addresses are skipped, as the specification allows.
  private static func binary(_ input: ByteBuffer) -> Self {
    var rest = input
    rest.moveReaderIndex(forwardBy: binarySignature.count)
    guard let (code, transport, length) = rest.readMultipleIntegers(as: (UInt8, UInt8, UInt16).self) else {
      return .incomplete
    }
    guard let command = Command(rawValue: code) else { return .invalid("its version or command is unknown") }
    let bytes = rest.readerIndex - input.readerIndex + Int(length)
    guard bytes <= maximumBytes else { return .invalid("it has more than \(maximumBytes) bytes") }
    guard var block = rest.readSlice(length: Int(length)) else { return .incomplete }
    guard command == .proxy else { return .complete(client: nil, bytes: bytes) }
    guard let family = Family(rawValue: transport >> 4), let type = SocketType(rawValue: transport & 0xF) else {
      return .invalid("its address family or transport is unknown")
    }
    guard type == .stream, family == .ipv4 || family == .ipv6 else { return .complete(client: nil, bytes: bytes) }
    let hostBytes = family == .ipv4 ? 4 : 16
    guard let source = block.readSlice(length: hostBytes), block.readSlice(length: hostBytes) != nil,
      let (port, _) = block.readMultipleIntegers(as: (UInt16, UInt16).self),
      let client = try? SocketAddress(packedIPAddress: source, port: Int(port))
    else { return .invalid("it is too short for its addresses") }
    return .complete(client: client, bytes: bytes)
  }
}
