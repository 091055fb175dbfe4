/// Messages of memberlist as bytes: a type, and a msgpack map with the names of Go's fields as keys.
package enum MemberlistCodec {
  /// The framing bytes of a compound packet, and of each message in it.
  package static let compoundOverhead = 2
  package static let compoundPartOverhead = 2
  package static let maximumParts = 255
  /// The number of bytes that the checksum adds to a packet.
  package static let checksumOverhead = 5

  /// Fields are in the order of their names, as Go writes them.
  package static func encode(_ message: MemberlistMessage) -> [UInt8] {
    switch message {
    case .ping(let ping): encode(ping)
    case .indirectPing(let ping): encode(ping)
    case .ack(let ack): encode(ack)
    case .nack(let number): encode(nack: number)
    case .suspect(let suspicion):
      encode(.suspect, suspicion.incarnation, member: suspicion.member, from: suspicion.from)
    case .alive(let alive): encode(alive)
    case .dead(let death): encode(.dead, death.incarnation, member: death.member, from: death.from)
    case .user(let body): [MemberlistType.user.rawValue] + body
    }
  }

  static func encode(_ ping: Ping) -> [UInt8] {
    var writer = MessagePackWriter(type: MemberlistType.ping.rawValue)
    let count = sourceFields(ping.source, ping.sourceName)
    writer.map(count: 2 + count)
    writer.write("Node")
    writer.write(ping.target.text)
    writer.write("SeqNo")
    writer.write(ping.number.value)
    writer.writeSource(ping.source, ping.sourceName)
    return writer.bytes
  }

  private static func encode(_ ping: IndirectPing) -> [UInt8] {
    var writer = MessagePackWriter(type: MemberlistType.indirectPing.rawValue)
    writer.map(count: 5 + sourceFields(ping.source, ping.sourceName))
    writer.write("Nack")
    writer.write(ping.wantsNack)
    writer.write("Node")
    writer.write(ping.target.text)
    writer.write("Port")
    writer.write(ping.address.port)
    writer.write("SeqNo")
    writer.write(ping.number.value)
    writer.writeSource(ping.source, ping.sourceName)
    writer.write("Target")
    writer.write(ping.address.bytes)
    return writer.bytes
  }

  private static func sourceFields(_ source: GossipAddress?, _ name: MemberName?) -> Int {
    (source == nil ? 0 : 2) + (name == nil ? 0 : 1)
  }

  static func encode(_ ack: Ack) -> [UInt8] {
    var writer = MessagePackWriter(type: MemberlistType.ack.rawValue)
    writer.map(count: 2)
    writer.write("Payload")
    writer.write(ack.payload)
    writer.write("SeqNo")
    writer.write(ack.number.value)
    return writer.bytes
  }

  private static func encode(nack number: ProbeNumber) -> [UInt8] {
    var writer = MessagePackWriter(type: MemberlistType.nack.rawValue, reserving: 16)
    writer.map(count: 1)
    writer.write("SeqNo")
    writer.write(number.value)
    return writer.bytes
  }

  private static func encode(
    _ type: MemberlistType, _ incarnation: Incarnation, member: MemberName, from: MemberName
  ) -> [UInt8] {
    var writer = MessagePackWriter(type: type.rawValue)
    writer.map(count: 3)
    writer.write("From")
    writer.write(from.text)
    writer.write("Incarnation")
    writer.write(incarnation.value)
    writer.write("Node")
    writer.write(member.text)
    return writer.bytes
  }

  private static func encode(_ alive: Alive) -> [UInt8] {
    var writer = MessagePackWriter(type: MemberlistType.alive.rawValue, reserving: 128 + alive.meta.count)
    writer.map(count: 6)
    writer.write("Addr")
    writer.write(alive.address.bytes)
    writer.write("Incarnation")
    writer.write(alive.incarnation.value)
    writer.write("Meta")
    writer.write(alive.meta)
    writer.write("Node")
    writer.write(alive.member.text)
    writer.write("Port")
    writer.write(alive.address.port)
    writer.write("Vsn")
    writer.write(alive.versions.bytes)
    return writer.bytes
  }
}

extension MessagePackWriter {
  mutating func writeSource(_ source: GossipAddress?, _ name: MemberName?) {
    if let source {
      write("SourceAddr")
      write(source.bytes)
    }
    if let name {
      write("SourceNode")
      write(name.text)
    }
    if let source {
      write("SourcePort")
      write(source.port)
    }
  }
}

extension ProtocolVersions {
  var bytes: [UInt8] { [minimum, maximum, current, userMinimum, userMaximum, userCurrent] }
}

/// The type of a memberlist message, stored in its first byte (see memberlist's `net.go`).
enum MemberlistType: UInt8 {
  case ping = 0
  case indirectPing = 1
  case ack = 2
  case suspect = 3
  case alive = 4
  case dead = 5
  case pushPull = 6
  case compound = 7
  case user = 8
  case compressed = 9
  case encrypted = 10
  case nack = 11
  case checksummed = 12
  case error = 13
  case labelled = 244
}

/// Recognizes other protocols by a first byte that no memberlist message has. A joining node does not know which
/// protocol an address speaks, so it tries.
enum OtherProtocol {
  static func name(beginningWith byte: UInt8) -> String? {
    switch byte {
    // The first byte of a handshake.
    case 0x16: "TLS"
    // The name of a method, or `PRI`, with which HTTP/2 and so gRPC begins.
    case UInt8(ascii: "A")...UInt8(ascii: "Z"): "HTTP or gRPC"
    default: nil
    }
  }
}

extension MemberlistCodec {
  /// A message whose type was read.
  static func decode(
    _ type: MemberlistType, _ reader: inout MessagePackReader
  ) throws(WireError) -> MemberlistMessage {
    switch type {
    case .ping: return .ping(try decodePing(&reader))
    case .indirectPing: return .indirectPing(try decodeIndirectPing(&reader))
    case .ack: return .ack(try decodeAck(&reader))
    case .nack: return .nack(try decodeNack(&reader))
    case .suspect:
      let (incarnation, member, from) = try decodeAccusation(&reader)
      return .suspect(Suspicion(incarnation: incarnation, member: member, from: from))
    case .alive: return .alive(try decodeAlive(&reader))
    case .dead:
      let (incarnation, member, from) = try decodeAccusation(&reader)
      return .dead(Death(incarnation: incarnation, member: member, from: from))
    case .user: return .user(reader.rest())
    case .pushPull, .compound, .compressed, .encrypted, .checksummed, .error, .labelled:
      throw reader.error(.nested(type: type.rawValue))
    }
  }

  static func decodePing(_ reader: inout MessagePackReader) throws(WireError) -> Ping {
    var number: UInt32 = 0
    var target = MemberName("")
    var source = AddressFields()
    var sourceName: MemberName?
    try reader.fields { (name, reader) throws(WireError) in
      switch name {
      case "SeqNo": number = try reader.number(UInt32.self)
      case "Node": target = try reader.memberName()
      case "SourceAddr": source.bytes = try reader.raw(limit: 16)
      case "SourcePort": source.port = try reader.number(UInt16.self)
      case "SourceNode": sourceName = try reader.optionalMemberName()
      default: return false
      }
      return true
    }
    return Ping(
      number: ProbeNumber(number), target: target, source: try source.optionalAddress("SourceAddr", reader),
      sourceName: sourceName)
  }

  private static func decodeIndirectPing(_ reader: inout MessagePackReader) throws(WireError) -> IndirectPing {
    var number: UInt32 = 0
    var target = MemberName("")
    var wantsNack = false
    var address = AddressFields()
    var source = AddressFields()
    var sourceName: MemberName?
    try reader.fields { (name, reader) throws(WireError) in
      switch name {
      case "SeqNo": number = try reader.number(UInt32.self)
      case "Node": target = try reader.memberName()
      case "Target": address.bytes = try reader.raw(limit: 16)
      case "Port": address.port = try reader.number(UInt16.self)
      case "Nack": wantsNack = try reader.bool()
      case "SourceAddr": source.bytes = try reader.raw(limit: 16)
      case "SourcePort": source.port = try reader.number(UInt16.self)
      case "SourceNode": sourceName = try reader.optionalMemberName()
      default: return false
      }
      return true
    }
    return IndirectPing(
      number: ProbeNumber(number), target: target, address: try address.address("Target", reader),
      wantsNack: wantsNack, source: try source.optionalAddress("SourceAddr", reader), sourceName: sourceName)
  }

  static func decodeAck(_ reader: inout MessagePackReader) throws(WireError) -> Ack {
    var ack = Ack(number: ProbeNumber(0))
    try reader.fields { (name, reader) throws(WireError) in
      switch name {
      case "SeqNo": ack.number.value = try reader.number(UInt32.self)
      case "Payload": ack.payload = try reader.raw(limit: WireLimits.packetBytes)
      default: return false
      }
      return true
    }
    return ack
  }

  private static func decodeNack(_ reader: inout MessagePackReader) throws(WireError) -> ProbeNumber {
    var number: UInt32 = 0
    try reader.fields { (name, reader) throws(WireError) in
      guard name == "SeqNo" else { return false }
      number = try reader.number(UInt32.self)
      return true
    }
    return ProbeNumber(number)
  }

  /// A suspicion or a death.
  private static func decodeAccusation(
    _ reader: inout MessagePackReader
  ) throws(WireError) -> (Incarnation, member: MemberName, from: MemberName) {
    var incarnation: UInt32 = 0
    var member = MemberName("")
    var from = MemberName("")
    try reader.fields { (name, reader) throws(WireError) in
      switch name {
      case "Incarnation": incarnation = try reader.number(UInt32.self)
      case "Node": member = try reader.memberName()
      case "From": from = try reader.memberName()
      default: return false
      }
      return true
    }
    return (Incarnation(incarnation), try reader.required(member, "Node"), from)
  }

  private static func decodeAlive(_ reader: inout MessagePackReader) throws(WireError) -> Alive {
    let fields = try decodeMemberFields(&reader, nameField: "Node")
    return Alive(
      incarnation: fields.incarnation, member: fields.member, address: fields.address, meta: fields.meta,
      versions: fields.versions)
  }

  /// Decodes an alive message or a member of a push/pull. The two differ in the key of the name field.
  static func decodeMemberFields(
    _ reader: inout MessagePackReader, nameField: String
  ) throws(WireError) -> MemberSummary {
    var incarnation: UInt32 = 0
    var member = MemberName("")
    var address = AddressFields()
    var meta: [UInt8] = []
    var state = MemberSummary.State.alive
    var versions: [UInt8] = []
    try reader.fields { (name, reader) throws(WireError) in
      switch name {
      case nameField: member = try reader.memberName()
      case "Incarnation": incarnation = try reader.number(UInt32.self)
      case "Addr": address.bytes = try reader.raw(limit: 16)
      case "Port": address.port = try reader.number(UInt16.self)
      case "Meta": meta = try reader.raw(limit: WireLimits.metaBytes)
      case "State": state = try reader.memberState()
      case "Vsn": versions = try reader.raw(limit: 255)
      default: return false
      }
      return true
    }
    return MemberSummary(
      member: try reader.required(member, nameField), address: try address.address("Addr", reader), meta: meta,
      incarnation: Incarnation(incarnation), state: state, versions: ProtocolVersions(bytes: versions))
  }
}

/// An address as two fields, of which either may come first.
struct AddressFields {
  var bytes: [UInt8] = []
  var port: UInt16 = 0

  func address(_ field: String, _ reader: MessagePackReader) throws(WireError) -> GossipAddress {
    guard bytes.count == 4 || bytes.count == 16 else {
      throw reader.error(.invalidField(field: field, why: "has \(bytes.count) bytes, but an IP address has 4 or 16"))
    }
    return GossipAddress(bytes: bytes, port: port)
  }

  /// As memberlist does: without a port there is no address.
  func optionalAddress(_ field: String, _ reader: MessagePackReader) throws(WireError) -> GossipAddress? {
    bytes.isEmpty || port == 0 ? nil : try address(field, reader)
  }
}

extension ProtocolVersions {
  /// Missing bytes are read as zero.
  init(bytes: [UInt8]) {
    let all = bytes.prefix(6) + Array(repeating: 0, count: max(0, 6 - bytes.count))
    self.init(
      minimum: all[0], maximum: all[1], current: all[2], userMinimum: all[3], userMaximum: all[4], userCurrent: all[5])
  }
}

extension MessagePackReader {
  mutating func memberName() throws(WireError) -> MemberName { MemberName(try text(limit: WireLimits.nameBytes)) }

  mutating func optionalMemberName() throws(WireError) -> MemberName? {
    let name = try memberName()
    return name.text.isEmpty ? nil : name
  }

  mutating func memberState() throws(WireError) -> MemberSummary.State {
    let number = try number(UInt64.self)
    guard let state = UInt8(exactly: number).flatMap(MemberSummary.State.init) else {
      throw error(
        .invalidField(field: "State", why: "is \(number), but must be 0 (alive), 1 (suspect), 2 (dead) or 3 (left)"))
    }
    return state
  }

  func required(_ name: MemberName, _ field: String) throws(WireError) -> MemberName {
    guard !name.text.isEmpty else { throw error(.missing(field: field)) }
    return name
  }
}
