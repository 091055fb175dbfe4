/// The status that the shell can read.
extension GossipCore {
  /// All members as Serf has them, this one too, by name.
  package var memberViews: [MemberView] { serf.views }

  package func memberView(of name: MemberName) -> MemberView? { serf.view(of: name) }

  package var counters: GossipCounters {
    var counters = counts
    counters.flaps += serf.counters.flaps
    counters.malformed += serf.counters.malformed
    counters.overflows += serf.counters.overflows
    counters.repeated += serf.counters.repeated
    counters.droppedBroadcasts = broadcasts.dropped + serf.droppedBroadcasts
    return counters
  }

  /// 0 is well; see Lifeguard's local health.
  package var healthScore: Int { health.score }

  package var incarnation: Incarnation { own.incarnation }

  package var coordinate: NetworkCoordinate { coordinates.coordinate }

  /// Bytes and messages that wait to be gossiped.
  package var queued: (bytes: Int, messages: Int) {
    (broadcasts.bytes + serf.queuedBytes, broadcasts.count + serf.queuedMessages)
  }

  package var hasLeft: Bool { departure == .left }

  /// Returns another member's state in the memberlist layer, for tests and metrics.
  package func state(of name: MemberName) -> MemberSummary.State? { members.record(of: name)?.state }

  package func incarnation(of name: MemberName) -> Incarnation? { members.record(of: name)?.incarnation }
}

/// Validation of the contents of received packets.
extension GossipCore {
  func isWellFormed(_ name: MemberName) -> Bool {
    (1...settings.maximumNameBytes).contains(name.text.utf8.count)
  }

  /// Whether a member of these may be known at all; counts why not.
  mutating func isAcceptable(_ alive: Alive) -> Bool {
    guard isWellFormed(alive.member), alive.meta.count <= settings.maximumMetaBytes, alive.address.isUsable else {
      counts.malformed += 1
      return false
    }
    guard alive.versions.meets(.ours) else {
      counts.incompatible += 1
      return false
    }
    guard settings.admits(alive.member, alive.meta) else {
      counts.notAdmitted += 1
      return false
    }
    return true
  }
}

extension GossipAddress {
  /// IPv4 or IPv6, and a port.
  var isUsable: Bool { (bytes.count == 4 || bytes.count == 16) && port != 0 }
}

extension ProtocolVersions {
  /// Whether each speaks what the other understands.
  func meets(_ other: Self) -> Bool {
    guard minimum > 0, minimum <= maximum, userMinimum <= userMaximum else { return false }
    return (other.minimum...other.maximum).contains(current) && (minimum...maximum).contains(other.current)
      && (other.userMinimum...other.userMaximum).contains(userCurrent)
      && (userMinimum...userMaximum).contains(other.userCurrent)
  }
}

extension Incarnation {
  /// The last one stays: a number that somebody made up must not stop a node.
  var following: Self { value == .max ? self : Self(value + 1) }
}

/// The invariants that are checked after every step, in production too: a node with inconsistent state stops before
/// others believe it.
extension GossipCore {
  mutating func checkAll() {
    checkBounds()
    precondition(deadline >= now, "the action due at \(deadline.nanoseconds) was not taken")
    guard hasChangedMembers else { return }
    hasChangedMembers = false
    members.check()
    precondition(
      members.count <= max(settings.maximumMembers, 1), "\(members.count) of \(settings.maximumMembers) members")
    let own = own
    precondition(
      own.state == (departure.hasLeft ? .left : .alive), "this node considers itself \(own.state) while \(departure)")
    for record in members.records {
      guard let timer = record.suspicion else { continue }
      precondition(
        earliestSuspicion.map { $0 <= timer.deadline } ?? false, "no timer is set for the suspicion of \(record.name)"
      )
    }
  }

  private func checkBounds() {
    precondition(broadcasts.bytes <= settings.maximumQueueBytes, "\(broadcasts.bytes) bytes are waiting to be gossiped")
    precondition((0..<max(settings.maximumHealthScore, 1)).contains(health.score), "a health of \(health.score)")
    if let probe {
      precondition(probe.nacks <= probe.expectedNacks, "a probe has \(probe.nacks) of \(probe.expectedNacks) nacks")
      precondition(probe.name != name, "a node probes itself")
    }
    serf.check()
  }
}

/// Counts of events since the node started, for metrics. No decision depends on them.
package struct GossipCounters: Hashable, Sendable {
  package var probes = 0
  package var failedProbes = 0
  package var indirectProbes = 0
  package var answersOverStreamOnly = 0
  package var suspicions = 0
  package var refutations = 0
  package var deaths = 0
  package var flaps = 0
  package var conflicts = 0
  package var exchanges = 0
  package var failedExchanges = 0
  /// Times this node was found not to have been run.
  package var pauses = 0

  /// Pings with the name of another.
  package var misdirected = 0
  /// Members whose versions do not meet ours.
  package var incompatible = 0
  /// Members that ``GossipSettings/admits`` refused.
  package var notAdmitted = 0
  /// Names, metas, addresses and times that are out of bounds.
  package var malformed = 0
  /// Members, indirect probes and intents too many.
  package var overflows = 0
  /// Messages that waited to be gossiped and gave way to newer ones.
  package var droppedBroadcasts = 0
  /// Events and queries that were heard before.
  package var repeated = 0
}
