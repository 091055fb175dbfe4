/// A ping for another member (SWIM §3.1's ping-req), whose answer is passed on.
struct IndirectProbe: Hashable, Sendable {
  /// Ours, in our ping.
  let number: ProbeNumber
  /// The probe number in the asker's request.
  let original: ProbeNumber
  let asker: GossipDestination
  /// When to say that no answer came; nil once said, or when the asker would not understand.
  var nackAt: GossipInstant?
  let end: GossipInstant
}

extension GossipCore {
  /// As many as members may ask for in a probe time-out; more only if somebody floods.
  private static let maximumIndirectProbes = 256

  mutating func beginIndirectProbe(_ request: IndirectPing, from sender: GossipAddress) {
    guard request.address.isUsable, isWellFormed(request.target) else {
      counts.malformed += 1
      return
    }
    guard indirectProbes.count < Self.maximumIndirectProbes else {
      counts.overflows += 1
      return
    }
    let number = takeProbeNumber()
    indirectProbes.append(
      IndirectProbe(
        number: number, original: request.number,
        asker: sourceOf(request.source, request.sourceName, else: sender),
        nackAt: request.wantsNack ? now + settings.nackTimeout : nil, end: now + settings.probeTimeout))
    let target = GossipDestination(address: request.address, name: request.target)
    send(.ping(ping(request.target, number: number)), to: target)
  }

  mutating func indirectProbeAnswered(_ number: ProbeNumber) {
    guard let index = indirectProbes.firstIndex(where: { $0.number == number }) else { return }
    let answered = indirectProbes.remove(at: index)
    send(.ack(Ack(number: answered.original)), to: answered.asker)
  }

  /// They end in the order in which they began, for all last equally long.
  mutating func runIndirectProbes() {
    for index in indirectProbes.indices {
      guard let time = indirectProbes[index].nackAt else { continue }
      guard time <= now else { break }
      indirectProbes[index].nackAt = nil
      send(.nack(indirectProbes[index].original), to: indirectProbes[index].asker)
    }
    let ended = indirectProbes.prefix { $0.end <= now }.count
    indirectProbes.removeFirst(ended)
  }

  /// When the first of them needs something.
  var indirectProbeDeadline: GossipInstant? {
    guard let end = indirectProbes.first?.end else { return nil }
    return min(indirectProbes.lazy.compactMap(\.nackAt).first ?? end, end)
  }
}

extension GossipSettings {
  /// A nack has to arrive before the round of the asker ends: 80 % of the time-out (Lifeguard §IV-A). memberlist
  /// waits for all of it, and its nacks come too late for a node that is well.
  var nackTimeout: Duration { probeTimeout * 4 / 5 }
}
