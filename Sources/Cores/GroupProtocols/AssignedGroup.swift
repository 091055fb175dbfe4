package import KafkaProtocol
import LogFormat
package import NIOCore
import PlantedFaults
import ReplicatedState

/// A consumer group whose coordinator assigns the partitions (KIP-848). A value: it takes requests and the time, and returns answers.
///
/// Each change of members, subscriptions or topics raises the group's epoch, and a *target* is computed for that epoch. Each member then
/// moves to its target by itself: it first releases what it is to lose, and gets a partition once no other member owns it. So a member
/// whose target is unchanged never stops.
///
/// No answer may be sent before ``takeChange()``, and all changes before it, are committed.
package struct AssignedGroup {
  package typealias Request = ConsumerGroupHeartbeatRequest

  package struct Member: Equatable {
    package var instance: String?
    var rack: String?
    /// The name that its client gives itself, and its address.
    var client = ""
    var host = ""
    package var subscription = Subscription()
    var sessionTimeout = TimeAmount.zero
    var rebalanceTimeout = TimeAmount.zero
    /// The assignor that a member of the classic protocol named first; nil for all others.
    package var classicProtocol: String?
    package var epoch = Request.joinEpoch
    /// A member whose answer was lost still has this one.
    var previousEpoch = Request.joinEpoch
    var assigned = Grants()
    /// It was told to give these up, and has not said that it did.
    var revoking = Grants()

    /// No other member may get these partitions.
    var owned: PartitionSet { assigned.partitions.union(revoking.partitions) }
  }

  /// All of a member that its target depends on.
  package struct Subscription: Equatable {
    var topics: Set<String> = []
    package var pattern: String?
    /// The topics that match the pattern, and that the member may see.
    var matches: Set<String> = []
    var assignor: String?

    var all: Set<String> { topics.union(matches) }
  }

  /// When a member is removed. These are not stored: the next coordinator starts them again.
  package struct Deadlines {
    var session: NIODeadline
    /// For giving up partitions.
    var release: NIODeadline?
  }

  /// All that is stored beside members and targets.
  package struct Header: Equatable {
    package var epoch: Int32 = 0
    var targetEpoch: Int32 = 0
    /// A hash of the IDs and sizes that the subscribed topics had when the target was computed.
    var fingerprint: UInt64 = 0
    /// The user whose share the group counts towards.
    package var owner: String?
    package var leftTopics = LeftTopics()
  }

  static let assignors = [UniformAssignor.name, RangeAssignor.name]

  package var timing = GroupTiming()
  package var header = Header()
  package private(set) var members: [String: Member] = [:]
  private(set) var targets: [String: PartitionSet] = [:]
  package var deadlines: [String: Deadlines] = [:]
  /// Assigned or being revoked.
  private var owned: PartitionSet = []
  /// The number of subscribers of each topic.
  private var subscribers: [String: Int] = [:]
  private var instances: [String: String] = [:]
  private var nextAssignment = NIODeadline.distantPast
  /// Until then, a target waits for members to learn the new matches of their pattern.
  private var matchesDeadline: NIODeadline?
  private var nextTopicCheck = NIODeadline.distantPast
  /// The last stored header and the IDs changed since, from which ``takeChange()`` works out what to write.
  var storedHeader: Header?
  package var changedMembers: Set<String> = []
  var changedTargets: Set<String> = []

  package init() {}

  package var subscribedTopics: Set<String> { Set(subscribers.keys) }

  package func member(withInstance instance: String?) -> String? { instance.flatMap { instances[$0] } }

  /// The one that most members ask for.
  var assignor: String {
    let votes = members.values.compactMap(\.subscription.assignor)
    return votes.count { $0 == RangeAssignor.name } * 2 > votes.count ? RangeAssignor.name : UniformAssignor.name
  }

  /// As Kafka's tools show it.
  var state: String {
    guard !members.isEmpty else { return "Empty" }
    guard header.targetEpoch == header.epoch else { return "Assigning" }
    return members.allSatisfy { hasTarget($1, $0) && $1.epoch != Request.pauseEpoch } ? "Stable" : "Reconciling"
  }

  func hasTarget(_ member: Member, _ id: String) -> Bool {
    member.revoking.isEmpty && member.assigned.partitions == targets[id] ?? []
  }

  /// Whether the member has anything to release, or could get a partition now.
  func canAdvance(_ member: Member, _ id: String) -> Bool {
    let target = targets[id] ?? []
    return !member.revoking.isEmpty || !member.assigned.partitions.isSubset(of: target) || !target.isSubset(of: owned)
  }

  // MARK: Changing members

  /// Every change of a member goes through here.
  ///
  /// - Parameter member: nil removes it.
  mutating func set(_ id: String, to member: Member?) {
    let old = members[id]
    guard member != old else { return }
    if old?.assigned != member?.assigned || old?.revoking != member?.revoking {
      owned.subtract(old?.owned ?? [])
      owned.formUnion(member?.owned ?? [])
    }
    if let instance = old?.instance { instances[instance] = nil }
    if let instance = member?.instance { instances[instance] = id }
    if old?.subscription != member?.subscription {
      for topic in old?.subscription.all ?? [] {
        subscribers[topic] = subscribers[topic].flatMap { $0 > 1 ? $0 - 1 : nil }
      }
      for topic in member?.subscription.all ?? [] { subscribers[topic, default: 0] += 1 }
    }
    members[id] = member
    changedMembers.insert(id)
  }

  mutating func setTarget(of id: String, to target: PartitionSet) {
    guard target != targets[id] ?? [] else { return }
    targets[id] = target.isEmpty ? nil : target
    changedTargets.insert(id)
  }

  /// Adds or changes a member, and asks for a new target if that depends on the change.
  mutating func update(_ id: String, to member: Member, now: NIODeadline) {
    if member.subscription != members[id]?.subscription { raiseEpoch() }
    set(id, to: member)
    deadlines[id] = Deadlines(session: now + member.sessionTimeout, release: deadlines[id]?.release)
  }

  mutating func remove(_ id: String) {
    set(id, to: nil)
    setTarget(of: id, to: [])
    deadlines[id] = nil
    raiseEpoch()
  }

  /// The next process of a static member takes over its target and its partitions, and nothing moves.
  mutating func rename(_ old: String, to new: String) {
    guard var member = members[old] else { return }
    let target = targets[old] ?? []
    (member.epoch, member.previousEpoch, member.revoking) = (Request.joinEpoch, Request.joinEpoch, Grants())
    set(old, to: nil)
    setTarget(of: old, to: [])
    deadlines[old] = nil
    set(new, to: member)
    setTarget(of: new, to: target)
  }

  private mutating func raiseEpoch() {
    // Changes between two targets share an epoch. At one target a second, epochs last for 68 years.
    if header.epoch == header.targetEpoch { header.epoch = min(header.epoch, .max - 1) + 1 }
  }

  // MARK: Targets

  /// Each member's heartbeat brings its own matches, for members may have different rights. A target from before all have come would
  /// give a new topic to the first member, take its other partitions for that, and move both back at the next heartbeat.
  mutating func awaitMatches(like subscription: Subscription, now: NIODeadline) {
    let isAwaited = members.values.contains {
      $0.subscription.pattern == subscription.pattern && $0.subscription.matches != subscription.matches
    }
    matchesDeadline = isAwaited ? matchesDeadline ?? now + timing.heartbeatInterval + timing.assignmentInterval : nil
  }

  /// Computes a target if one is needed, and the last one is not too recent.
  mutating func assignIfNeeded(_ topics: GroupTopics, now: NIODeadline) {
    if now >= nextTopicCheck {
      nextTopicCheck = now + timing.assignmentInterval
      if fingerprint(of: topics) != header.fingerprint { raiseEpoch() }
    }
    guard header.targetEpoch < header.epoch, now >= max(nextAssignment, matchesDeadline ?? now) else { return }
    (nextAssignment, matchesDeadline) = (now + timing.assignmentInterval, nil)
    (header.targetEpoch, header.fingerprint) = (header.epoch, fingerprint(of: topics))
    let ordered = members.sorted { $0.key < $1.key }
    guard assignor == UniformAssignor.name else {
      let assignments = RangeAssignor.assign(
        ordered.map { RangeAssignor.Subscriber(id: $0, instance: $1.instance, topics: $1.subscription.all) }
      ) { topics.shape(of: $0)?.partitions ?? 0 }
      for (id, _) in ordered { setTarget(of: id, to: topics.partitions(in: assignments[id] ?? [:])) }
      return
    }
    let subscribers = ordered.map {
      UniformAssignor.Subscriber(topics: $1.subscription.all, current: targets[$0] ?? [])
    }
    for ((id, _), target) in zip(ordered, UniformAssignor.assign(subscribers, topics)) { setTarget(of: id, to: target) }
  }

  /// A sum, so that the order does not count, of numbers that are the same in every process. Topic IDs are random.
  private func fingerprint(of topics: GroupTopics) -> UInt64 {
    subscribers.keys.compactMap(topics.shape).reduce(0) {
      $0 &+ ($1.id.high ^ $1.id.low | 1) &* UInt64($1.partitions) &+ $1.id.low
    }
  }

  /// Moves a member as far towards its target as it can go.
  ///
  /// - Parameters:
  ///   - reported: the partitions that it reads; nil: it has not said.
  ///   - isSettled: no earlier assignment is on its way to the member, so a partition that it does not report is released.
  mutating func reconcile(_ id: String, reported: PartitionSet?, isSettled: Bool, now: NIODeadline) {
    guard var member = members[id], member.epoch != header.targetEpoch || canAdvance(member, id) else { return }
    guard member.revoking.isEmpty || reported?.isDisjoint(with: member.revoking.partitions) == true else { return }
    let target = targets[id] ?? []
    let lost = member.assigned.subtracting(target)
    member.assigned = member.assigned.subtracting(lost.partitions)
    member.revoking = isSettled && reported?.isDisjoint(with: lost.partitions) == true ? Grants() : lost
    deadlines[id]?.release = member.revoking.isEmpty ? nil : now + member.rebalanceTimeout
    // Partitions that the member has released may be in its target again.
    set(id, to: member)
    guard member.revoking.isEmpty else { return }
    if member.epoch != header.targetEpoch { (member.previousEpoch, member.epoch) = (member.epoch, header.targetEpoch) }
    let free = PlantedNodeFault.assignedBeforeRelease.isPlanted ? target : target.subtracting(owned)
    member.assigned.add(free, epoch: member.epoch)
    set(id, to: member)
  }

  // MARK: Time

  /// When something happens though nobody asks.
  package var deadline: NIODeadline? { deadlines.values.lazy.map { min($0.session, $0.release ?? $0.session) }.min() }

  package mutating func tick(_ now: NIODeadline) {
    for (id, deadline) in deadlines where min(deadline.session, deadline.release ?? deadline.session) <= now {
      remove(id)
    }
  }
}
