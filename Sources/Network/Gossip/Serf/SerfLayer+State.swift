/// Serf's part of memberlist's state exchange.
extension SerfLayer {
  var state: SerfState {
    SerfState(
      time: clock.time, statusTimes: members.mapValues(\.exchangedStatusTime),
      leftMembers: members.values.filter { $0.status == .left }.map(\.name).sorted(), eventTime: eventClock.time,
      events: Dictionary(uniqueKeysWithValues: events.all.map { ($0.time, $0.messages) }), queryTime: queryClock.time)
  }

  /// - Parameter isHealthy: whether memberlist has that member alive and not suspected.
  mutating func merge(_ bytes: [UInt8], isHealthy: (MemberName) -> Bool) {
    guard let state = SerfCoding.decodeState(bytes) else {
      counters.malformed += 1
      return
    }
    // Nothing was said yet at the time of a clock.
    clock.witness(state.time.preceding)
    eventClock.witness(state.eventTime.preceding)
    queryClock.witness(state.queryTime.preceding)
    mergeStatus(state, isHealthy: isHealthy)
    for (time, events) in state.events.sorted(by: { $0.key < $1.key }) {
      for var event in events {
        event.time = time
        hearAgain(event)
      }
    }
  }

  /// First who left. The time of the leave is not told, only the one that counted before: it was after.
  private mutating func mergeStatus(_ state: SerfState, isHealthy: (MemberName) -> Bool) {
    let left = Set(state.leftMembers)
    // The sender may not know that a member is back. The times cannot show that, as a leave's grows with every exchange, and the
    // member would not hear of the claim to refute it. So it counts only for those that look gone here too, and for this node.
    for member in state.leftMembers where member == name || knows(member) && !isHealthy(member) {
      let time = state.statusTimes[member] ?? LamportTime(0)
      guard LamportClock.isPlausible(time) else { continue }
      _ = hear(LeaveIntent(time: time.following, member: member, prunes: false))
    }
    for (member, time) in state.statusTimes.sorted(by: { $0.key < $1.key }) where !left.contains(member) {
      _ = hear(JoinIntent(time: time, member: member))
    }
  }
}

extension LamportTime {
  var preceding: Self { value == 0 ? self : Self(value - 1) }
  var following: Self { value == .max ? self : Self(value + 1) }
}

/// A member's state in the Serf layer. Unlike memberlist, Serf remembers members that failed or left for a day or more.
struct SerfMember: Hashable, Sendable {
  let name: MemberName
  var address: GossipAddress
  var meta: [UInt8]
  var versions: ProtocolVersions
  var status: MemberStatus
  /// The Lamport time of the newest join or leave that was accepted.
  var statusTime: LamportTime
  /// When its status last became `leaving`.
  var leavingSince: GossipInstant?
  /// When it failed or left.
  var goneSince: GossipInstant?
  /// When it is to be forgotten: someone said that it leaves, and asked for that.
  var pruneAt: GossipInstant?

  init(_ record: MemberRecord, status: MemberStatus, statusTime: LamportTime) {
    name = record.name
    address = record.address
    meta = record.meta
    versions = record.versions
    self.status = status
    self.statusTime = statusTime
  }

  /// A state exchange cannot say "leaving": the receiver takes the time for that of a join. Given the time of the leave itself, it
  /// would ignore the leave as stale, and an agent of Serf would then list the member as failed.
  var exchangedStatusTime: LamportTime { status == .leaving ? statusTime.preceding : statusTime }

  mutating func beginLeaving(at now: GossipInstant) {
    status = .leaving
    leavingSince = now
  }

  var isGone: Bool { status == .left || status == .failed }

  var view: MemberView {
    MemberView(name: name, address: address, meta: meta, versions: versions, status: status)
  }
}
