/// The query that Serf sends to all members when two nodes have the same name (see Serf's `internal_query.go`).
enum ConflictQuery {
  static let name = "_serf_conflict"

  /// The name that two nodes have.
  static func member(in payload: [UInt8]) -> MemberName? {
    String(validating: payload, as: UTF8.self).map(MemberName.init)
  }

  /// Where the member is known to be; nil where it is not known. Without its tags: whoever asks looks at the address, and
  /// long tags would not fit into an answer.
  static func answer(_ member: MemberView?) -> [UInt8] {
    var writer = MessagePackWriter(type: SerfType.conflictResponse.rawValue, reserving: 192)
    guard let member else {
      writer.writeNil()
      return writer.bytes
    }
    writer.map(count: 10)
    writer.write("Addr")
    writer.write(member.address.bytes)
    writer.write("DelegateCur")
    writer.write(member.versions.userCurrent)
    writer.write("DelegateMax")
    writer.write(member.versions.userMaximum)
    writer.write("DelegateMin")
    writer.write(member.versions.userMinimum)
    writer.write("Name")
    writer.write(member.name.text)
    writer.write("Port")
    writer.write(member.address.port)
    writer.write("ProtocolCur")
    writer.write(member.versions.current)
    writer.write("ProtocolMax")
    writer.write(member.versions.maximum)
    writer.write("ProtocolMin")
    writer.write(member.versions.minimum)
    writer.write("Status")
    writer.write(member.status.number)
    return writer.bytes
  }
}

extension MemberStatus {
  /// Serf's.
  fileprivate var number: UInt8 {
    switch self {
    case .alive: 1
    case .leaving: 2
    case .left: 3
    case .failed: 4
    }
  }
}
