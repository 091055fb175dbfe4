package import LogFormat
package import NIOCore

/// A member of the cluster.
package struct Member: Hashable, Sendable {
  package enum Role: UInt8, Hashable, Sendable {
    case voter = 0
    /// Receives the log and counts for nothing (thesis §4.2.1).
    case learner = 1
  }

  package var peer: Peer
  /// `host:port` of its RPC port.
  package var address: String
  package var role: Role

  package init(peer: Peer, address: String, role: Role) {
    self.peer = peer
    self.address = address
    self.role = role
  }
}

/// Who belongs to a cluster, as an entry of its log says. It counts from the moment that it is in a log, committed or not
/// (thesis §4.1).
package struct Configuration: Hashable, Sendable {
  /// Members at most. More voters than nine only cost; the rest are learners for a move.
  package static let maximumMembers = 32

  package private(set) var clusterID: String
  /// In the order of their names; each name once.
  package private(set) var members: [Member]

  package init(clusterID: String, members: [Member] = []) {
    self.clusterID = clusterID
    self.members = members.sorted { $0.peer.id < $1.peer.id }
    precondition(
      zip(self.members, self.members.dropFirst()).allSatisfy { $0.peer.id != $1.peer.id },
      "duplicate name in \(self.members)")
  }

  package subscript(id: NodeID) -> Member? { members.first { $0.peer.id == id } }
  /// The member that is this very life of a node.
  package subscript(peer: Peer) -> Member? { members.first { $0.peer == peer } }

  package var voters: [Peer] { members.filter { $0.role == .voter }.map(\.peer) }
  /// The number of voters that two of any such number have one in common.
  package var quorum: Int { members.count { $0.role == .voter } / 2 + 1 }

  package func isVoter(_ peer: Peer) -> Bool { self[peer]?.role == .voter }

  /// Whether more than half of the voters are as asked. Never without voters.
  package func hasQuorum(_ isCounted: (Peer) -> Bool) -> Bool {
    members.count { $0.role == .voter && isCounted($0.peer) } >= quorum
  }

  mutating func set(_ member: Member) {
    members.removeAll { $0.peer.id == member.peer.id }
    members.append(member)
    members.sort { $0.peer.id < $1.peer.id }
  }

  mutating func remove(_ id: NodeID) {
    members.removeAll { $0.peer.id == id }
  }
}

/// The payload of a batch of kind `configuration`; see docs/internals/formats.md.
extension Configuration {
  private static let version: UInt8 = 1

  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeInteger(Self.version)
    buffer.writeText(clusterID)
    buffer.writeInteger(UInt16(members.count), endianness: .little)
    for member in members {
      buffer.writeText(member.peer.id.name)
      buffer.writeInteger(member.peer.incarnation.high, endianness: .little)
      buffer.writeInteger(member.peer.incarnation.low, endianness: .little)
      buffer.writeInteger(member.role.rawValue)
      buffer.writeText(member.address)
    }
    return buffer
  }

  /// nil when the bytes are no configuration of this version.
  package init?(decoding source: ByteBuffer) {
    var buffer = source
    guard buffer.readInteger(as: UInt8.self) == Self.version, let clusterID = buffer.readText(),
      let count = buffer.readInteger(endianness: .little, as: UInt16.self), count <= Self.maximumMembers
    else { return nil }
    var members: [Member] = []
    for _ in 0..<count {
      guard let member = buffer.readMember(), members.last.map({ $0.peer.id < member.peer.id }) ?? true else {
        return nil
      }
      members.append(member)
    }
    guard buffer.readableBytes == 0 else { return nil }
    self.init(clusterID: clusterID, members: members)
  }
}

extension ByteBuffer {
  fileprivate mutating func readMember() -> Member? {
    guard let id = readText(),
      let (high, low) = readMultipleIntegers(endianness: .little, as: (UInt64, UInt64).self),
      let role = readInteger(as: UInt8.self).flatMap(Member.Role.init), let address = readText()
    else { return nil }
    return Member(
      peer: Peer(id: NodeID(id), incarnation: LogIncarnation(high: high, low: low)), address: address, role: role)
  }

  /// Length as u16, then UTF-8.
  mutating func writeText(_ text: String) {
    precondition(text.utf8.count <= UInt16.max, "a name of \(text.utf8.count) bytes")
    writeInteger(UInt16(text.utf8.count), endianness: .little)
    writeString(text)
  }

  mutating func readText() -> String? {
    guard let length = readInteger(endianness: .little, as: UInt16.self), let bytes = readBytes(length: Int(length))
    else { return nil }
    return String(validating: bytes, as: UTF8.self)
  }
}

/// The newest configuration of a log and those before it, to which a truncation goes back (nats-server#8332).
///
/// A change is only begun when the one before it is committed (thesis §4.1), so a conflict cuts off the newest at most. A
/// full disk can cut off more: whatever was not written yet.
package struct ConfigurationHistory: Hashable, Sendable {
  package struct Entry: Hashable, Sendable {
    package var index: LogIndex
    package var configuration: Configuration

    package init(index: LogIndex, configuration: Configuration) {
      self.index = index
      self.configuration = configuration
    }
  }

  /// The oldest first.
  private var entries: [Entry] = []

  package var newest: Entry? { entries.last }
  package var previous: Entry? { entries.dropLast().last }

  package init() {}

  /// - Parameter entries: the oldest first.
  package init(_ entries: [Entry]) {
    for entry in entries { append(entry) }
  }

  package mutating func append(_ entry: Entry) {
    if let newest {
      precondition(newest.index < entry.index, "configuration at \(entry.index) after \(newest.index)")
    }
    entries.append(entry)
  }

  /// Forgets those to which nothing goes back, for what is before `index` stays; the newest two are kept.
  mutating func forget(before index: LogIndex) {
    while entries.count > 2, entries[1].index < index { entries.removeFirst() }
  }

  /// - Parameter reverts: false plants a bug: what is cut off stays in force.
  /// - Returns: whether the newest was cut off.
  mutating func truncate(from index: LogIndex, reverts: Bool = true) -> Bool {
    guard let newest, newest.index >= index else { return false }
    entries.removeAll { $0.index >= index }
    if !reverts { entries.append(Entry(index: index.preceding, configuration: newest.configuration)) }
    return reverts
  }
}
