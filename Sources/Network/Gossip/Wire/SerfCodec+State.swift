extension SerfCodec {
  /// Encodes the state for a push/pull. The order is fixed, so the same state always gives the same bytes.
  package static func encode(_ state: SerfState) -> [UInt8] {
    var writer = MessagePackWriter(type: SerfType.pushPull.rawValue, reserving: 128 + 32 * state.statusTimes.count)
    writer.map(count: 6)
    writer.write("EventLTime")
    writer.write(state.eventTime.value)
    writer.write("Events")
    encode(state.events, into: &writer)
    writer.write("LTime")
    writer.write(state.time.value)
    writer.write("LeftMembers")
    writer.array(count: state.leftMembers.count)
    for member in state.leftMembers { writer.write(member.text) }
    writer.write("QueryLTime")
    writer.write(state.queryTime.value)
    writer.write("StatusLTimes")
    writer.map(count: state.statusTimes.count)
    for (member, time) in state.statusTimes.sorted(by: { $0.key < $1.key }) {
      writer.write(member.text)
      writer.write(time.value)
    }
    return writer.bytes
  }

  private static func encode(_ events: [LamportTime: [UserEvent]], into writer: inout MessagePackWriter) {
    writer.array(count: events.count)
    for (time, group) in events.sorted(by: { $0.key < $1.key }) {
      writer.map(count: 2)
      writer.write("Events")
      writer.array(count: group.count)
      for event in group {
        writer.map(count: 2)
        writer.write("Name")
        writer.write(event.name)
        writer.write("Payload")
        writer.write(event.payload)
      }
      writer.write("LTime")
      writer.write(time.value)
    }
  }

  package static func decodeState(_ bytes: [UInt8]) throws(WireError) -> SerfState {
    var reader = MessagePackReader(bytes)
    let type = try reader.byte()
    guard type == SerfType.pushPull.rawValue else { throw WireError(.unknownMessage(type: type), at: 0) }
    var state = SerfState(
      time: LamportTime(0), statusTimes: [:], leftMembers: [], eventTime: LamportTime(0), events: [:],
      queryTime: LamportTime(0))
    try reader.fields { (name, reader) throws(WireError) in
      switch name {
      case "LTime": state.time = try reader.lamportTime()
      case "StatusLTimes": state.statusTimes = try decodeTimes(&reader)
      case "LeftMembers": state.leftMembers = try decodeMembers(&reader)
      case "EventLTime": state.eventTime = try reader.lamportTime()
      case "Events": state.events = try decodeEvents(&reader)
      case "QueryLTime": state.queryTime = try reader.lamportTime()
      default: return false
      }
      return true
    }
    return state
  }

  private static func decodeTimes(
    _ reader: inout MessagePackReader
  ) throws(WireError) -> [MemberName: LamportTime] {
    var times: [MemberName: LamportTime] = [:]
    for _ in 0..<(try reader.mapCount(limit: WireLimits.members)) {
      let member = try reader.memberName()
      times[member] = try reader.lamportTime()
    }
    return times
  }

  private static func decodeMembers(_ reader: inout MessagePackReader) throws(WireError) -> [MemberName] {
    var members: [MemberName] = []
    for _ in 0..<(try reader.arrayCount(limit: WireLimits.members)) { members.append(try reader.memberName()) }
    return members
  }

  /// Serf sends its whole ring of moments, with nil where there was no event.
  private static func decodeEvents(
    _ reader: inout MessagePackReader
  ) throws(WireError) -> [LamportTime: [UserEvent]] {
    var events: [LamportTime: [UserEvent]] = [:]
    for _ in 0..<(try reader.arrayCount(limit: WireLimits.eventTimes)) {
      guard try reader.peek() != 0xc0 else {
        try reader.skip(1)
        continue
      }
      let (time, group) = try decodeEventGroup(&reader)
      events[time, default: []] += group
    }
    return events
  }

  private static func decodeEventGroup(
    _ reader: inout MessagePackReader
  ) throws(WireError) -> (LamportTime, [UserEvent]) {
    var time = LamportTime(0)
    var group: [UserEvent] = []
    try reader.fields { (name, reader) throws(WireError) in
      switch name {
      case "LTime": time = try reader.lamportTime()
      case "Events":
        for _ in 0..<(try reader.arrayCount(limit: WireLimits.eventsOfOneTime)) {
          group.append(try decodeEvent(&reader))
        }
      default: return false
      }
      return true
    }
    for index in group.indices { group[index].time = time }
    return (time, group)
  }
}

/// Tags that do not fit into what a member tells of itself.
package struct TagsTooLong: Error, Hashable, CustomStringConvertible {
  package var bytes: Int

  package init(bytes: Int) { self.bytes = bytes }

  package var description: String {
    "the tags take \(bytes) bytes encoded, but Serf allows only \(WireLimits.metaBytes): use fewer or shorter ones"
  }
}

extension SerfCodec {
  /// No text begins with it, which is how members of Serf before tags tell their role.
  private static let tagMark: UInt8 = 0xff
  /// As many as fit, with an empty name and value.
  private static let maximumTags = WireLimits.metaBytes / 2

  /// Encodes tags for ``Alive/meta``.
  package static func encode(tags: [String: String]) throws(TagsTooLong) -> [UInt8] {
    var writer = MessagePackWriter(type: tagMark)
    writer.map(count: tags.count)
    for (name, value) in tags.sorted(by: { $0.key < $1.key }) {
      writer.write(name)
      writer.write(value)
    }
    guard writer.bytes.count <= WireLimits.metaBytes else { throw TagsTooLong(bytes: writer.bytes.count) }
    return writer.bytes
  }

  package static func decode(tags bytes: [UInt8]) throws(WireError) -> [String: String] {
    guard bytes.count <= WireLimits.metaBytes else {
      throw WireError(.tooLong(count: bytes.count, limit: WireLimits.metaBytes), at: 0)
    }
    guard bytes.first == tagMark else {
      guard let role = String(validating: bytes, as: UTF8.self) else { throw WireError(.invalidText, at: 0) }
      return ["role": role]
    }
    var reader = MessagePackReader(bytes, in: 1..<bytes.count)
    var tags: [String: String] = [:]
    for _ in 0..<(try reader.mapCount(limit: maximumTags)) {
      let name = try reader.text(limit: WireLimits.metaBytes)
      tags[name] = try reader.text(limit: WireLimits.metaBytes)
    }
    return tags
  }
}

/// Where a node stands in the network, as an acknowledgement of a ping tells it (Serf's `ping_delegate.go`).
extension SerfCodec {
  private static let coordinateVersion: UInt8 = 1

  package static func encode(_ coordinate: NetworkCoordinate) -> [UInt8] {
    var writer = MessagePackWriter(type: coordinateVersion, reserving: 144)
    writer.map(count: 4)
    writer.write("Adjustment")
    writer.write(coordinate.adjustment)
    writer.write("Error")
    writer.write(coordinate.error)
    writer.write("Height")
    writer.write(coordinate.height)
    writer.write("Vec")
    writer.array(count: coordinate.position.scalarCount)
    for index in coordinate.position.indices { writer.write(coordinate.position[index]) }
    return writer.bytes
  }

  package static func decode(coordinate bytes: [UInt8]) throws(WireError) -> NetworkCoordinate {
    var reader = MessagePackReader(bytes)
    let version = try reader.byte()
    guard version == coordinateVersion else { throw WireError(.unknownMessage(type: version), at: 0) }
    var coordinate = NetworkCoordinate()
    try reader.fields { (name, reader) throws(WireError) in
      switch name {
      case "Adjustment": coordinate.adjustment = try reader.double()
      case "Error": coordinate.error = try reader.double()
      case "Height": coordinate.height = try reader.double()
      case "Vec":
        let count = try reader.arrayCount(limit: coordinate.position.scalarCount)
        guard count == coordinate.position.scalarCount else {
          throw reader.error(.invalidField(field: "Vec", why: "has \(count) dimensions, but Serf has 8"))
        }
        for index in 0..<count { coordinate.position[index] = try reader.double() }
      default: return false
      }
      return true
    }
    return coordinate
  }
}
