/// Collects the bytes of a stream until its one message is there: decrypted, decompressed and read.
package struct StreamDecoder: Sendable {
  private let limit: Int
  private var bytes: [UInt8] = []
  /// Before so many bytes are there nothing can be said.
  private var needed = 1
  private var reader = StreamReader()

  /// - Parameter limit: in bytes, of what is sent and of what it expands to.
  package init(limit: Int = WireLimits.streamBytes) { self.limit = limit }

  package var byteCount: Int { bytes.count }

  package mutating func append(_ more: some Collection<UInt8>) { bytes += more }

  /// - Returns: nil where more bytes are needed.
  package mutating func next(_ security: GossipSecurity) throws(WireError) -> StreamMessage? {
    guard bytes.count >= needed else { return nil }
    do {
      return try read(security)
    } catch let error {
      guard case .more(let missing) = error else { throw error.wireError }
      needed = bytes.count + missing
      guard needed <= limit else { throw WireError(.tooLong(count: needed, limit: limit), at: bytes.count) }
      return nil
    }
  }

  /// Bytes that are missing on the stream, or that are missing in a message that is there as a whole.
  private enum Failure: Error {
    case more(Int)
    case final(WireError)

    var wireError: WireError {
      switch self {
      case .more(let missing): WireError(.incomplete(missing: missing), at: 0)
      case .final(let error): error
      }
    }

    init(onStream error: WireError) {
      self = if case .incomplete(let missing) = error.reason { .more(missing) } else { .final(error) }
    }
  }

  private mutating func read(_ security: GossipSecurity) throws(Failure) -> StreamMessage {
    let type = bytes[0]
    guard type != MemberlistType.labelled.rawValue else { throw .final(WireError(.labelled, at: 0)) }
    if let name = OtherProtocol.name(beginningWith: type) { throw .final(WireError(.otherProtocol(name), at: 0)) }
    if type == MemberlistType.encrypted.rawValue { return try readWhole(try decrypt(security)) }
    guard security.keyring == nil || !security.verifiesIncoming else { throw .final(WireError(.notEncrypted, at: 0)) }
    if type == MemberlistType.compressed.rawValue { return try readWhole(try decompressStream()) }
    do { return try reader.read(bytes) } catch { throw Failure(onStream: error) }
  }

  private func decrypt(_ security: GossipSecurity) throws(Failure) -> [UInt8] {
    guard let keyring = security.keyring else { throw .final(WireError(.encryptionIsOff, at: 0)) }
    var reader = MessagePackReader(bytes, in: 1..<bytes.count)
    let end: Int
    do throws(WireError) {
      end = Keyring.streamPrefixBytes + Int(try reader.integer(UInt32.self))
      guard end <= limit else { throw WireError(.tooLong(count: end, limit: limit), at: 1) }
      guard bytes.count >= end else { throw reader.error(.incomplete(missing: end - bytes.count)) }
    } catch { throw Failure(onStream: error) }
    do { return try keyring.open(stream: Array(bytes.prefix(end))) } catch { throw .final(error) }
  }

  private func decompressStream() throws(Failure) -> [UInt8] {
    var reader = MessagePackReader(bytes, in: 1..<bytes.count)
    // Whether it is all there, before it is expanded: what is missing within is missing for good.
    do { try reader.skipValue() } catch { throw Failure(onStream: error) }
    return bytes
  }

  /// A message that is there as a whole, compressed or not.
  private func readWhole(_ message: [UInt8]) throws(Failure) -> StreamMessage {
    do throws(WireError) {
      guard message.first == MemberlistType.compressed.rawValue else { return try Self.read(message) }
      var reader = MessagePackReader(message, in: 1..<message.count)
      return try Self.read(try MemberlistCodec.decompress(&reader, limit: limit))
    } catch { throw .final(error) }
  }

  private static func read(_ message: [UInt8]) throws(WireError) -> StreamMessage {
    var reader = StreamReader()
    return try reader.read(message)
  }
}

extension MemberlistCodec {
  /// Compressed where that is shorter, as memberlist does it; not encrypted.
  package static func encode(stream message: StreamMessage) -> [UInt8] {
    switch message {
    case .ping(let ping): encode(ping)
    case .ack(let ack): encode(ack)
    case .pushPull(let state): compressed(encode(state))
    case .user(let body): encode(user: body)
    case .error(let text): encode(error: text)
    }
  }

  static func encode(_ state: PushPull) -> [UInt8] {
    var writer = MessagePackWriter(
      type: MemberlistType.pushPull.rawValue, reserving: 64 + 256 * state.members.count + state.userState.count)
    writer.map(count: 3)
    writer.write("Join")
    writer.write(state.isJoin)
    writer.write("Nodes")
    writer.write(UInt64(state.members.count))
    writer.write("UserStateLen")
    writer.write(UInt64(state.userState.count))
    for member in state.members { encode(member, into: &writer) }
    writer.append(contentsOf: state.userState)
    return writer.bytes
  }

  private static func encode(_ member: MemberSummary, into writer: inout MessagePackWriter) {
    writer.map(count: 7)
    writer.write("Addr")
    writer.write(member.address.bytes)
    writer.write("Incarnation")
    writer.write(member.incarnation.value)
    writer.write("Meta")
    writer.write(member.meta)
    writer.write("Name")
    writer.write(member.member.text)
    writer.write("Port")
    writer.write(member.address.port)
    writer.write("State")
    writer.write(member.state.rawValue)
    writer.write("Vsn")
    writer.write(member.versions.bytes)
  }

  private static func encode(user body: [UInt8]) -> [UInt8] {
    var writer = MessagePackWriter(type: MemberlistType.user.rawValue, reserving: 32 + body.count)
    writer.map(count: 1)
    writer.write("UserMsgLen")
    writer.write(UInt64(body.count))
    writer.append(contentsOf: body)
    return writer.bytes
  }

  private static func encode(error text: String) -> [UInt8] {
    var writer = MessagePackWriter(type: MemberlistType.error.rawValue)
    writer.map(count: 1)
    writer.write("Error")
    writer.write(text)
    return writer.bytes
  }
}
