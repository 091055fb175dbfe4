/// A message of memberlist in a packet, once compression, encryption, checksums and compounds are taken off.
package enum MemberlistMessage: Hashable, Sendable {
  case ping(Ping)
  case indirectPing(IndirectPing)
  case ack(Ack)
  case nack(ProbeNumber)
  case suspect(Suspicion)
  case alive(Alive)
  case dead(Death)
  /// A payload for the layer above memberlist: here, a Serf message.
  case user([UInt8])
}

/// Are you there? The name lets a member that got the address of another notice.
package struct Ping: Hashable, Sendable {
  package var number: ProbeNumber
  /// Empty where an old member asks whoever is at the address.
  package var target: MemberName
  /// Who asks; old members do not say.
  package var source: GossipAddress?
  package var sourceName: MemberName?

  package init(number: ProbeNumber, target: MemberName, source: GossipAddress?, sourceName: MemberName?) {
    self.number = number
    self.target = target
    self.source = source
    self.sourceName = sourceName
  }
}

/// Ask another for me (SWIM §3.1's ping-req).
package struct IndirectPing: Hashable, Sendable {
  package var number: ProbeNumber
  package var target: MemberName
  package var address: GossipAddress
  /// Whether to answer with a nack when the target does not answer in time (Lifeguard's local health).
  package var wantsNack: Bool
  package var source: GossipAddress?
  package var sourceName: MemberName?

  package init(
    number: ProbeNumber, target: MemberName, address: GossipAddress, wantsNack: Bool, source: GossipAddress?,
    sourceName: MemberName?
  ) {
    self.number = number
    self.target = target
    self.address = address
    self.wantsNack = wantsNack
    self.source = source
    self.sourceName = sourceName
  }
}

package struct Ack: Hashable, Sendable {
  package var number: ProbeNumber
  /// The payload of the layer above memberlist: an encoded NetworkCoordinate in the answer to a direct ping, and empty
  /// otherwise.
  package var payload: [UInt8]

  package init(number: ProbeNumber, payload: [UInt8] = []) {
    self.number = number
    self.payload = payload
  }
}

package struct Suspicion: Hashable, Sendable {
  package var incarnation: Incarnation
  package var member: MemberName
  package var from: MemberName

  package init(incarnation: Incarnation, member: MemberName, from: MemberName) {
    self.incarnation = incarnation
    self.member = member
    self.from = from
  }
}

package struct Alive: Hashable, Sendable {
  package var incarnation: Incarnation
  package var member: MemberName
  /// Port 0: where everybody gossips, says a member of memberlist's protocol 1.
  package var address: GossipAddress
  /// The metadata of the layer above memberlist: Serf's tags, encoded. At most 512 bytes.
  package var meta: [UInt8]
  package var versions: ProtocolVersions

  package init(
    incarnation: Incarnation, member: MemberName, address: GossipAddress, meta: [UInt8], versions: ProtocolVersions
  ) {
    self.incarnation = incarnation
    self.member = member
    self.address = address
    self.meta = meta
    self.versions = versions
  }
}

package struct Death: Hashable, Sendable {
  package var incarnation: Incarnation
  package var member: MemberName
  /// The member itself when it leaves.
  package var from: MemberName

  package init(incarnation: Incarnation, member: MemberName, from: MemberName) {
    self.incarnation = incarnation
    self.member = member
    self.from = from
  }
}

/// The whole state that two members exchange over TCP, each its own.
package struct PushPull: Hashable, Sendable {
  package var isJoin: Bool
  package var members: [MemberSummary]
  /// The state of the layer above memberlist: an encoded SerfState.
  package var userState: [UInt8]

  package init(isJoin: Bool, members: [MemberSummary], userState: [UInt8]) {
    self.isJoin = isJoin
    self.members = members
    self.userState = userState
  }
}

/// One member's view of another.
package struct MemberSummary: Hashable, Sendable {
  /// In memberlist's order on the wire.
  package enum State: UInt8, Hashable, Sendable {
    case alive, suspect, dead, left
  }

  package var member: MemberName
  package var address: GossipAddress
  package var meta: [UInt8]
  package var incarnation: Incarnation
  package var state: State
  package var versions: ProtocolVersions

  package init(
    member: MemberName, address: GossipAddress, meta: [UInt8], incarnation: Incarnation, state: State,
    versions: ProtocolVersions
  ) {
    self.member = member
    self.address = address
    self.meta = meta
    self.incarnation = incarnation
    self.state = state
    self.versions = versions
  }
}

/// The versions that a member speaks, in memberlist's order on the wire: the protocol's and then its user's, which is
/// Serf. All zero where a member does not say.
package struct ProtocolVersions: Hashable, Sendable {
  package var minimum: UInt8
  package var maximum: UInt8
  package var current: UInt8
  package var userMinimum: UInt8
  package var userMaximum: UInt8
  package var userCurrent: UInt8

  package init(
    minimum: UInt8, maximum: UInt8, current: UInt8, userMinimum: UInt8, userMaximum: UInt8, userCurrent: UInt8
  ) {
    self.minimum = minimum
    self.maximum = maximum
    self.current = current
    self.userMinimum = userMinimum
    self.userMaximum = userMaximum
    self.userCurrent = userCurrent
  }

  /// The versions that this implementation supports: memberlist 1 to 5 (current agents announce 2), and Serf 2 to 5.
  package static let ours = Self(minimum: 1, maximum: 5, current: 2, userMinimum: 2, userMaximum: 5, userCurrent: 5)
}
