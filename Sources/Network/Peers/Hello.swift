import CommitLog
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

/// The first message from the dialing node.
struct Hello: Hashable, Sendable {
  /// nil: it is in no cluster.
  var clusterID: String?
  var sender: Peer
  /// Where others reach the sender: to be read by people, nothing is decided by it.
  var address: String
  /// Whom it wants to reach.
  var receiver: Peer
  var lane: PeerLane
}

/// The response to a ``Hello``.
struct HelloAnswer: Hashable, Sendable {
  /// nil: welcome.
  var refusal: HelloRefusal?
  var clusterID: String?
  /// Who answers.
  var peer: Peer
}

/// Why a hello is refused.
enum HelloRefusal: UInt8, CaseIterable, Sendable {
  /// The greeting is of a version that is not spoken here.
  case version = 1
  /// The sender is in no cluster.
  case noCluster
  case otherCluster
  /// Another node has this address now.
  case otherNode
  /// This is the node by name, but it has a different data directory: it has lost what it had and is not that member.
  case otherIncarnation
  /// The sender has this node's name: it is this node, or its twin.
  case sameName
  /// Too many connections.
  case busy
  /// The sender's certificate is that of another node.
  case otherCertificate

  /// For metrics.
  var name: String {
    switch self {
    case .version: "version"
    case .noCluster: "no_cluster"
    case .otherCluster: "other_cluster"
    case .otherNode: "other_node"
    case .otherIncarnation: "other_incarnation"
    case .sameName: "same_name"
    case .busy: "busy"
    case .otherCertificate: "other_certificate"
    }
  }
}

/// A greeting, or one of a version that is not known, of which no more can be said.
enum Greeting<Contents: Hashable & Sendable>: Hashable, Sendable {
  case known(Contents)
  case otherVersion(UInt8)
}

/// Hellos and their answers as bytes; see docs/internals/formats.md. All integers are little-endian.
///
///     u32 length of what follows · u32 CRC32C of the rest · "PLH" or "PLA" · u8 version · fields
enum HelloCodec {
  /// The maximum size of a greeting, in bytes after its length field: four names, and as much again for later versions.
  static let maximumBytes = 2 << 10
  static let version: UInt8 = 1

  /// A host's name and a port, in bytes.
  static let maximumAddressBytes = NodeID.maximumBytes + 8

  private static let lengthBytes = 4
  /// From the checksum to the version.
  private static let fixedBytes = 8

  private enum Magic {
    static let hello = Array("PLH".utf8)
    static let answer = Array("PLA".utf8)
  }

  /// Why bytes are no greeting.
  struct DecodingError: Error, Hashable, CustomStringConvertible {
    let description: String

    init(_ description: String) {
      self.description = description
    }
  }

  // MARK: Encoding

  static func encode(_ hello: Hello) -> ByteBuffer {
    frame(Magic.hello) { buffer in
      buffer.writeInteger(hello.lane.rawValue)
      buffer.write(name: hello.clusterID ?? "")
      buffer.write(hello.sender)
      // Too long an address of our own must not keep us from talking: nothing is decided by it.
      buffer.write(name: hello.address.utf8.count <= maximumAddressBytes ? hello.address : "")
      buffer.write(hello.receiver)
    }
  }

  static func encode(_ answer: HelloAnswer) -> ByteBuffer {
    frame(Magic.answer) { buffer in
      buffer.writeInteger(answer.refusal?.rawValue ?? 0)
      buffer.write(name: answer.clusterID ?? "")
      buffer.write(answer.peer)
    }
  }

  private static func frame(_ magic: [UInt8], _ writeFields: (inout ByteBuffer) -> Void) -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeRepeatingByte(0, count: lengthBytes + 4)
    buffer.writeBytes(magic)
    buffer.writeInteger(version)
    writeFields(&buffer)
    buffer.setInteger(UInt32(buffer.readableBytes - lengthBytes), at: 0, endianness: .little)
    buffer.setInteger(checksum(of: buffer.readableBytesView.dropFirst(8)), at: 4, endianness: .little)
    return buffer
  }

  static func checksum(of bytes: ByteBufferView) -> UInt32 {
    bytes.withUnsafeBytes { CRC32C.checksum($0) }
  }

  // MARK: Decoding

  /// Takes one hello from the front of `source`; nil when it is not all there yet.
  static func decodeHello(_ source: inout ByteBuffer) throws(DecodingError) -> Greeting<Hello>? {
    try decode(&source, Magic.hello) { fields in
      guard let lane = fields.readInteger(as: UInt8.self).flatMap(PeerLane.init(rawValue:)),
        let clusterID = fields.readName(maximumBytes: LogMetadata.maximumClusterIDBytes),
        let sender = fields.readPeer(), let address = fields.readName(maximumBytes: maximumAddressBytes),
        let receiver = fields.readPeer()
      else { return nil }
      return Hello(
        clusterID: clusterID.isEmpty ? nil : clusterID, sender: sender, address: address, receiver: receiver, lane: lane
      )
    }
  }

  /// The same of an answer.
  static func decodeAnswer(_ source: inout ByteBuffer) throws(DecodingError) -> Greeting<HelloAnswer>? {
    try decode(&source, Magic.answer) { fields in
      guard let code = fields.readInteger(as: UInt8.self),
        let clusterID = fields.readName(maximumBytes: LogMetadata.maximumClusterIDBytes),
        let peer = fields.readPeer()
      else { return nil }
      let refusal = HelloRefusal(rawValue: code)
      guard refusal != nil || code == 0 else { return nil }
      return HelloAnswer(refusal: refusal, clusterID: clusterID.isEmpty ? nil : clusterID, peer: peer)
    }
  }

  private static func decode<Contents>(
    _ source: inout ByteBuffer, _ magic: [UInt8], _ readFields: (inout ByteBuffer) -> Contents?
  ) throws(DecodingError) -> Greeting<Contents>? {
    guard let length = source.getInteger(at: source.readerIndex, endianness: .little, as: UInt32.self) else {
      return nil
    }
    guard length >= fixedBytes, length <= maximumBytes else {
      throw DecodingError("a handshake of \(length) bytes; \(fixedBytes) to \(maximumBytes) are accepted")
    }
    guard source.readableBytes >= lengthBytes + Int(length) else { return nil }
    source.moveReaderIndex(forwardBy: lengthBytes)
    guard let expected = source.readInteger(endianness: .little, as: UInt32.self),
      var fields = source.readSlice(length: Int(length) - 4)
    else { preconditionFailure("\(source.readableBytes) readable bytes hold no greeting of \(length)") }
    let found = checksum(of: fields.readableBytesView)
    guard fields.readBytes(length: magic.count) == magic else { throw DecodingError("not a handshake") }
    guard found == expected, let version = fields.readInteger(as: UInt8.self) else {
      throw DecodingError("a damaged handshake")
    }
    guard version == self.version else { return .otherVersion(version) }
    guard let contents = readFields(&fields), fields.readableBytes == 0 else {
      throw DecodingError("a handshake whose fields do not match version \(version)")
    }
    return .known(contents)
  }
}

extension ByteBuffer {
  /// Length as u16, then UTF-8.
  fileprivate mutating func write(name: String) {
    writeInteger(UInt16(name.utf8.count), endianness: .little)
    writeString(name)
  }

  fileprivate mutating func write(_ peer: Peer) {
    write(name: peer.id.name)
    writeMultipleIntegers(peer.incarnation.high, peer.incarnation.low, endianness: .little)
  }

  fileprivate mutating func readName(maximumBytes: Int) -> String? {
    guard let length = readInteger(endianness: .little, as: UInt16.self), length <= maximumBytes,
      let bytes = readBytes(length: Int(length))
    else { return nil }
    return String(validating: bytes, as: UTF8.self)
  }

  fileprivate mutating func readPeer() -> Peer? {
    guard let name = readName(maximumBytes: NodeID.maximumBytes), !name.isEmpty,
      let (high, low) = readMultipleIntegers(endianness: .little, as: (UInt64, UInt64).self)
    else { return nil }
    return Peer(id: NodeID(name), incarnation: LogIncarnation(high: high, low: low))
  }
}

extension PeerIdentity {
  /// The reason to refuse a hello, or nil to accept it.
  ///
  /// A node in no cluster takes any that names exactly this life of it: that is how it gets into one. The dialing node has
  /// a configuration, and so a cluster: a hello without is refused by all.
  ///
  /// - Parameter courting: the cluster whose connections are open. Until this node knows its own, no other may come in
  ///   between, or entries of two might meet in one log.
  func refusal(of hello: Hello, courting: String?) -> HelloRefusal? {
    if hello.receiver.id != peer.id { return .otherNode }
    if hello.sender.id == peer.id { return .sameName }
    guard let theirs = hello.clusterID else { return .noCluster }
    if let ours = clusterID ?? courting, ours != theirs { return .otherCluster }
    return hello.receiver == peer ? nil : .otherIncarnation
  }
}

extension HelloRefusal {
  /// Nothing will change soon, most likely not before somebody does something about it.
  var isLasting: Bool {
    switch self {
    case .version, .noCluster, .otherCluster, .otherNode, .otherIncarnation, .sameName, .otherCertificate: true
    case .busy: false
    }
  }

  /// For an operator, said of the one who refused.
  var explanation: String {
    switch self {
    case .version: "it uses another protocol version"
    case .noCluster: "this node did not name a cluster"
    case .otherCluster:
      "it belongs to another cluster: the address is wrong, or one of the two was bootstrapped by mistake"
    case .otherNode: "another node has its address: correct the address, or the node's name"
    case .otherIncarnation:
      "it has a different data directory, without the member's log: remove the member and add it again"
    case .sameName:
      "it has this node's name, or talks to another node that has it: give each node its own name and data directory"
    case .busy: "it has too many connections"
    case .otherCertificate:
      "this node's certificate is for another name: issue one for this node's name with 'logctl certs issue'"
    }
  }
}
