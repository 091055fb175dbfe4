import Glibc

/// Outgoing packets: messages with piggybacked broadcasts (SWIM §4.1), and broadcasts alone.
extension GossipCore {
  /// Sends a message, and with it the broadcasts that fit.
  mutating func send(_ message: MemberlistMessage, and second: MemberlistMessage? = nil, to receiver: GossipDestination)
  {
    var packet = Packet(available: settings.maximumPacketBytes - settings.packetOverheadBytes)
    packet.start(with: message, bytes: MessageBytes.count(of: message))
    if let second { packet.start(with: second, bytes: MessageBytes.count(of: second)) }
    addBroadcasts(to: &packet)
    actions.append(.send(packet.messages, to: receiver))
  }

  /// Adds the membership broadcasts first, then Serf's.
  private mutating func addBroadcasts(to packet: inout Packet) {
    broadcasts.take(into: &packet, limit: transmissionLimit(members: clusterSize))
    serf.addBroadcasts(to: &packet, limit: transmissionLimit(members: serf.count))
  }

  /// λ · ⌈log10(n + 1)⌉: then all but every n-th member has it with high probability (SWIM §4.1).
  private func transmissionLimit(members: Int) -> Int {
    if settings.isPlanted(.unlimitedTransmissions) { return .max }
    return settings.retransmitMultiplier * Int(log10(Double(members + 1)).rounded(.up))
  }

  /// Queues a broadcast about a member, which replaces any older one about it.
  mutating func broadcast(_ message: MemberlistMessage) {
    let subject =
      switch message {
      case .alive(let alive): alive.member
      case .suspect(let suspicion): suspicion.member
      case .dead(let death): death.member
      case .ping, .indirectPing, .ack, .nack, .user: preconditionFailure("\(message) is not about a member")
      }
    broadcasts.add(message, bytes: MessageBytes.count(of: message), about: subject)
  }

  /// Tells some members what is new, the recently dead too: one that is not dead hears what is said of it.
  mutating func gossip() {
    repeatDeath()
    guard !broadcasts.isEmpty || serf.hasBroadcasts else { return }
    let receivers = members.sample(settings.gossipFanout, random: &random) { record in
      switch record.state {
      case .alive, .suspect: record.name != name
      case .dead: now.since(record.since) <= settings.gossipToTheDead
      case .left: false
      }
    }
    for receiver in receivers {
      var packet = Packet(available: settings.maximumPacketBytes - settings.packetOverheadBytes)
      addBroadcasts(to: &packet)
      if packet.messages.isEmpty { return }
      actions.append(.send(packet.messages, to: receiver.destination))
    }
  }
}
