/// Bytes of a peer that are no message of memberlist or Serf.
package struct WireError: Error, Hashable, CustomStringConvertible {
  package enum Reason: Hashable, Sendable {
    /// The bytes end within a value. At least so many more are needed to tell what it is.
    case incomplete(missing: Int)
    case unexpectedType(byte: UInt8, expected: String)
    case outOfRange(type: String)
    case tooLong(count: Int, limit: Int)
    case tooDeep(limit: Int)
    case invalidText
    case missing(field: String)
    case invalidField(field: String, why: String)
    case unknownMessage(type: UInt8)
    /// Somebody who takes this port for another's.
    case otherProtocol(String)
    case nested(type: UInt8)
    case labelled
    case wrongChecksum(expected: UInt32, found: UInt32)
    case unknownCompression(algorithm: UInt64)
    case corruptCompression
    case encryptionIsOff
    case notEncrypted
    case unknownEncryption(version: UInt8)
    case undecryptable
  }

  package var reason: Reason
  /// Where in the message, in bytes from its start once encryption and compression are taken off.
  package var position: Int

  package init(_ reason: Reason, at position: Int) {
    self.reason = reason
    self.position = position
  }

  var isOfOtherProtocol: Bool {
    if case .otherProtocol = reason { true } else { false }
  }

  package var description: String { "\(reasonText) (at byte \(position))" }

  private var reasonText: String {
    switch reason {
    case .incomplete(let missing): "the message is at least \(missing) bytes too short"
    case .unexpectedType(let byte, let expected): "\(expected) expected, not the msgpack type \(hexadecimal(byte))"
    case .outOfRange(let type): "a number does not fit into \(type)"
    case .tooLong(let count, let limit): "\(count) is more than the limit of \(limit)"
    case .tooDeep(let limit): "values are nested more than \(limit) levels deep"
    case .invalidText: "text is not valid UTF-8"
    case .missing(let field): "the field \(field) is missing"
    case .invalidField(let field, let why): "the field \(field) \(why)"
    case .otherProtocol(let name): "it looks like \(name), not like gossip"
    case .unknownMessage(let type): "unknown message type \(type)"
    case .nested(let type): "a message of type \(type) is not allowed here"
    case .labelled: "the sender uses memberlist labels, which are not supported: run it without a label"
    case .wrongChecksum(let expected, let found):
      "the checksum is \(hexadecimal(found)), but the bytes have \(hexadecimal(expected))"
    case .unknownCompression(let algorithm): "unknown compression \(algorithm): only LZW (0) is supported"
    case .corruptCompression: "the compressed bytes are corrupt"
    case .encryptionIsOff: "the sender encrypts, but this node has no keyring: give all members the same keyring"
    case .notEncrypted: "the sender does not encrypt: give it the keyring of this cluster"
    case .unknownEncryption(let version):
      "unknown encryption version \(version), or the sender does not encrypt: give all members the same keyring"
    case .undecryptable: "no key in the keyring decrypts it, or it is not encrypted: give all members the same keyring"
    }
  }

  private func hexadecimal(_ number: some BinaryInteger) -> String { "0x" + String(number, radix: 16) }
}

/// Limits on the data that is accepted from a peer. Each allows more than any real member sends.
package enum WireLimits {
  /// Bytes of a member's name.
  package static let nameBytes = 255
  /// memberlist's MetaMaxSize, which senders keep to.
  package static let metaBytes = 512
  /// The maximum size of a UDP datagram, both as received and after decompression.
  package static let packetBytes = 65_535
  /// memberlist's UDPBufferSize: what we put into one packet, so that it is not fragmented.
  package static let sentPacketBytes = 1400
  /// Bytes that a member may send over TCP in one exchange, as sent and expanded: about 4000 members with all their
  /// tags and recent events. memberlist takes 20 MiB, from far larger clusters.
  package static let streamBytes = 4 << 20
  package static let members = 16_384
  /// Serf keeps the events of 512 moments.
  package static let eventTimes = 512
  package static let eventsOfOneTime = 64
  /// Serf's UserEventSizeLimit can be set to at most 9 KiB.
  package static let eventBytes = 9 * 1024
  package static let filters = 64
  package static let keys = 64
}
