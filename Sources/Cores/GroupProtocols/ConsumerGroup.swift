package import KafkaProtocol
package import NIOCore

/// A consumer group of Kafka's classic protocol, as its coordinator sees it. A value: it takes requests and the time, and returns the
/// answers to send.
///
/// Members join, and wait until all have: that begins a generation. One of them, the leader, assigns partitions, and each gets its part when it
/// syncs. A member that comes, leaves or falls silent makes all others join again.
package struct ConsumerGroup {
  /// Names a request that waits.
  package typealias Call = UInt64

  package enum Action: Equatable {
    case join(Call, JoinGroupRequest.Response)
    case sync(Call, SyncGroupRequest.Response)
    /// Write the group to the log, then call ``stored(revision:)`` or ``refuseStore(now:)``.
    case store
  }

  package struct Member: Equatable {
    package var id: String
    package var instance: String?
    /// The member's client ID and host.
    var client: String
    var host: String
    var sessionTimeout: TimeAmount
    var rebalanceTimeout: TimeAmount
    package var protocols: [GroupProtocol]
    package var assignment = ByteBuffer()
    /// The size of its assignment, also of one that was too large to keep.
    package var assignmentBytes = 0
    /// Without a word from it until then it is gone.
    var expiry = NIODeadline.distantFuture
    var joining: Call?
    var syncing: Call?
    /// For the `joining` of a static member that restarted, once its new ID is in the log.
    var heldAnswer: JoinGroupRequest.Response?
    /// The epoch that the member had in an ``AssignedGroup``. It stays the member's generation until the next one begins.
    var formerEpoch: Int32?

    /// An ``AssignedGroup`` keeps only one of a member's protocols, so the others are unknown until it joins again.
    fileprivate var hasUnknownOffers: Bool { formerEpoch != nil && joining == nil }

    package func metadata(for name: String) -> ByteBuffer? { protocols.first { $0.name == name }?.metadata }
  }

  package enum Phase: Equatable {
    /// Its members have their assignments, or it has none.
    case stable
    /// Until all members have joined, or the time is over. A new group waits all of that, so that its first members start together.
    case joining(until: NIODeadline, isNew: Bool)
    /// Until the leader has assigned partitions.
    case syncing(until: NIODeadline)
    /// The assignments are being written to the log.
    case storing
  }

  /// In milliseconds, up to Kafka's `group.max.session.timeout.ms`.
  static let sessionTimeouts = 1_000...1_800_000
  static let newGroupDelay = TimeAmount.seconds(1)

  package private(set) var members: [Member] = []
  package private(set) var phase = Phase.stable
  package private(set) var generation: Int32 = 0
  private(set) var protocolType = ""
  package private(set) var protocolName = ""
  package private(set) var leader = ""
  /// Given to clients who have yet to join with them.
  private var promised: [String: NIODeadline] = [:]
  /// Counts the times that the group was to be stored.
  package private(set) var revision = 0
  /// The group is rebalancing because it was too large to store.
  package private(set) var isTooLarge = false
  package var leftTopics = LeftTopics()

  package init() {}

  /// A stable group.
  package init(generation: Int32, protocolType: String, protocolName: String, leader: String, members: [Member]) {
    (self.generation, self.leader, self.members) = (generation, leader, members)
    (self.protocolType, self.protocolName) = (protocolType, protocolName)
  }

  /// A group that returns from the consumer protocol. It has no leader yet, so all members have to join again.
  ///
  /// - Parameter members: each has its ``Member/formerEpoch``, which is at most `epoch`.
  package init(returning members: [Member], epoch: Int32, now: NIODeadline) {
    self.init(
      generation: epoch, protocolType: ConsumerProtocol.type, protocolName: members.first?.protocols.first?.name ?? "",
      leader: "", members: members)
    _ = beginJoining(now)
  }

  private mutating func store() -> Action {
    revision += 1
    return .store
  }

  /// The member that a request comes from, or whose process it replaces.
  package func member(for request: JoinGroupRequest) -> Member? {
    members.first { $0.id == request.member || $0.instance != nil && $0.instance == request.instance }
  }

  private func index(of id: String) -> Int? { members.firstIndex { $0.id == id } }

  /// Nobody is in it, or about to be.
  package var isEmpty: Bool { members.isEmpty && promised.isEmpty }

  /// About what it holds in memory.
  package var byteCount: Int {
    members.reduce(promised.count * Self.memberBytes) {
      $0 + Self.bytes(of: $1.protocols) + $1.assignment.readableBytes
    }
  }

  /// For a member's names and times, and as much for each protocol beside its metadata.
  private static let memberBytes = 512

  package static func bytes(of protocols: [GroupProtocol]) -> Int {
    protocols.reduce(memberBytes) { $0 + memberBytes + $1.name.utf8.count + $1.metadata.readableBytes }
  }

  /// The topics that the members subscribe to, or nil if the members are not consumers.
  package var subscribedTopics: Set<String>? {
    guard members.isEmpty || protocolType == ConsumerProtocol.type else { return nil }
    var topics: Set<String> = []
    for member in members {
      guard
        let names = ConsumerProtocol.topics(
          inSubscription: member.metadata(for: protocolName) ?? member.protocols.first?.metadata)
      else { return nil }
      topics.formUnion(names)
    }
    return topics
  }

  /// As Kafka's tools show it.
  var state: String {
    switch phase {
    case .stable: members.isEmpty ? "Empty" : "Stable"
    case .joining: "PreparingRebalance"
    case .syncing, .storing: "CompletingRebalance"
    }
  }

  // MARK: Joining

  /// - Parameters:
  ///   - newID: for a client without one.
  ///   - version: of the request: from 4 on a client is first told its ID, so that one whose answer was lost does not join twice.
  package mutating func join(
    _ request: JoinGroupRequest, version: Int16, client: String, host: String, newID: String, _ call: Call,
    now: NIODeadline
  ) -> [Action] {
    func refuse(_ error: KafkaErrorCode, member: String? = nil) -> [Action] {
      var response = JoinGroupRequest.Response()
      response.error = error
      response.member = member ?? request.member
      return [.join(call, response)]
    }
    guard Self.sessionTimeouts ~= Int(request.sessionTimeoutMilliseconds) else { return refuse(.invalidSessionTimeout) }
    guard isCompatible(request) else { return refuse(.inconsistentGroupProtocol) }
    var id = request.member
    let known = request.instance.flatMap { instance in members.firstIndex { $0.instance == instance } }
    if id.isEmpty {
      if let known { return replace(known, by: newID, request, version, client, host, call, now) }
      if version >= 4, request.instance == nil {
        promised[newID] = now + .milliseconds(Int64(request.sessionTimeoutMilliseconds))
        return refuse(.memberIDRequired, member: newID)
      }
      id = newID
    } else if let known, members[known].id != id {
      return refuse(.fencedInstanceID)
    } else if index(of: id) == nil, promised.removeValue(forKey: id) == nil {
      return refuse(.unknownMemberID)
    }
    guard let index = index(of: id) else {
      let isFirst = members.isEmpty
      if isFirst { protocolType = request.protocolType }
      members.append(Self.member(id, request, client, host))
      return hold(call, of: members.count - 1, now, isFirst: isFirst)
    }
    let isSame = members[index].protocols == request.protocols
    update(index, request)
    // Its answer was lost: it gets it again. The leader joins again to have partitions assigned anew.
    switch phase {
    case .stable where isSame && id != leader, .syncing where isSame, .storing where isSame:
      members[index].expiry = now + members[index].sessionTimeout
      return [.join(call, joined(members[index]))]
    default: return hold(call, of: index, now)
    }
  }

  package static func member(_ id: String, _ request: JoinGroupRequest, _ client: String, _ host: String) -> Member {
    var member = Member(
      id: id, instance: request.instance, client: client, host: host, sessionTimeout: .zero, rebalanceTimeout: .zero,
      protocols: [])
    member.take(request)
    return member
  }

  private mutating func update(_ index: Int, _ request: JoinGroupRequest) { members[index].take(request) }

  /// A static member is back as another process. The group rebalances only if its protocol or the member's topics change: the rest of
  /// the metadata, such as the partitions that a process owns, differs after every restart.
  private mutating func replace(
    _ index: Int, by id: String, _ request: JoinGroupRequest, _ version: Int16, _ client: String, _ host: String,
    _ call: Call, _ now: NIODeadline
  ) -> [Action] {
    let (old, oldLeader) = (members[index], leader)
    let actions = fence(old)
    members[index].id = id
    (members[index].client, members[index].host) = (client, host)
    (members[index].joining, members[index].syncing) = (nil, nil)
    update(index, request)
    if old.id == leader { leader = id }
    let hasSameTopics =
      protocolType != ConsumerProtocol.type
      || ConsumerProtocol.topics(inSubscription: old.metadata(for: protocolName))
        == ConsumerProtocol.topics(inSubscription: members[index].metadata(for: protocolName))
    guard phase == .stable, request.protocolType == protocolType, chosenProtocol == protocolName, hasSameTopics else {
      protocolType = request.protocolType
      return actions + hold(call, of: index, now)
    }
    var response = joined(members[index])
    if version >= 9 {
      response.skipsAssignment = id == leader
    } else {
      // An older client that learned that it leads would compute assignments that nobody gets.
      (response.leader, response.members) = (oldLeader, [])
    }
    // Not before the ID is in the log: the next coordinator would know only the old one, and fence this process.
    (members[index].joining, members[index].heldAnswer) = (call, response)
    return actions + [store()]
  }

  private func fence(_ member: Member) -> [Action] {
    var (join, sync) = (JoinGroupRequest.Response(), SyncGroupRequest.Response())
    (join.error, join.member, sync.error) = (.fencedInstanceID, member.id, .fencedInstanceID)
    return (member.joining.map { [.join($0, join)] } ?? []) + (member.syncing.map { [.sync($0, sync)] } ?? [])
  }

  /// All members know one protocol at least.
  private func isCompatible(_ request: JoinGroupRequest) -> Bool {
    guard !request.protocols.isEmpty, !request.protocolType.isEmpty else { return false }
    let others = members.filter { $0.id != request.member && ($0.instance == nil || $0.instance != request.instance) }
    guard !others.isEmpty else { return true }
    return request.protocolType == protocolType
      && !Self.names(of: request.protocols, offeredBy: others.filter { !$0.hasUnknownOffers }).isEmpty
  }

  /// The names that all those members offer too.
  private static func names(of protocols: [GroupProtocol], offeredBy members: [Member]) -> Set<String> {
    members.reduce(Set(protocols.map(\.name))) { $0.intersection($1.protocols.lazy.map(\.name)) }
  }

  private mutating func hold(_ call: Call, of index: Int, _ now: NIODeadline, isFirst: Bool = false) -> [Action] {
    var actions: [Action] = []
    if let earlier = members[index].joining {
      var response = JoinGroupRequest.Response()
      (response.error, response.member) = (.rebalanceInProgress, members[index].id)
      actions.append(.join(earlier, response))
    }
    members[index].joining = call
    if case .joining(let until, isNew: true) = phase {
      // Others are on their way, too. A repeated request adds no time, or clients that time out would keep each other waiting.
      if actions.isEmpty { phase = .joining(until: max(until, now + Self.newGroupDelay), isNew: true) }
      return actions
    }
    return actions + beginJoining(now, isNew: isFirst) + finishJoining(now)
  }

  /// Everybody has to join again.
  private mutating func beginJoining(_ now: NIODeadline, isNew: Bool = false) -> [Action] {
    if case .joining = phase { return [] }
    var response = SyncGroupRequest.Response()
    response.error = .rebalanceInProgress
    var actions: [Action] = []
    for index in members.indices {
      guard let call = members[index].syncing else { continue }
      members[index].syncing = nil
      members[index].expiry = now + members[index].sessionTimeout
      actions.append(.sync(call, response))
    }
    let longest = members.map(\.rebalanceTimeout).max() ?? .zero
    phase = .joining(until: now + (isNew ? Self.newGroupDelay : longest), isNew: isNew)
    return actions
  }

  /// Begins the next generation if all are there.
  private mutating func finishJoining(_ now: NIODeadline, isLate: Bool = false) -> [Action] {
    guard case .joining(_, let isNew) = phase,
      isLate || !isNew && promised.isEmpty && members.allSatisfy({ $0.joining != nil })
    else { return [] }
    // A static member may come back until its session ends.
    members.removeAll { $0.joining == nil && $0.instance == nil }
    let chosen = chosenProtocol
    for index in members.indices {
      // Every assignor of consumers reads a plain subscription.
      if members[index].hasUnknownOffers { members[index].protocols[0].name = chosen }
      members[index].formerEpoch = nil
    }
    if chosen != protocolName {
      // A member that was loaded from the log has metadata for the old protocol only, which is no use to the leader.
      members.removeAll { $0.joining == nil && $0.metadata(for: chosen)?.readableBytes == 0 }
    }
    promised = [:]
    isTooLarge = false
    generation = generation == .max ? 1 : generation + 1
    guard let first = members.first else {
      phase = .stable
      return [store()]
    }
    // A leader that is away would assign nothing.
    if index(of: leader).flatMap({ members[$0].joining }) == nil {
      leader = (members.first { $0.joining != nil } ?? first).id
    }
    protocolName = chosen
    let longest = members.map(\.rebalanceTimeout).max() ?? .zero
    phase = .syncing(until: now + longest)
    var actions: [Action] = []
    for index in members.indices {
      guard let call = members[index].joining else { continue }
      members[index].expiry = now + members[index].sessionTimeout
      (members[index].joining, members[index].heldAnswer) = (nil, nil)
      actions.append(.join(call, joined(members[index])))
    }
    return actions
  }

  /// Each member votes for the first that all know.
  private var chosenProtocol: String {
    let voters = members.filter { !$0.hasUnknownOffers }
    let offers = voters.first?.protocols ?? []
    let common = Self.names(of: offers, offeredBy: voters)
    var votes: [String: Int] = [:]
    for member in voters {
      if let vote = member.protocols.first(where: { common.contains($0.name) }) { votes[vote.name, default: 0] += 1 }
    }
    let most = votes.values.max() ?? 0
    return offers.first { votes[$0.name] == most }?.name ?? protocolName
  }

  private func joined(_ member: Member) -> JoinGroupRequest.Response {
    var response = JoinGroupRequest.Response()
    response.generation = generation
    (response.protocolType, response.protocolName) = (protocolType, protocolName)
    (response.leader, response.member) = (leader, member.id)
    guard member.id == leader else { return response }
    response.members = members.map { other in
      var known = JoinGroupRequest.Member()
      (known.id, known.instance) = (other.id, other.instance)
      known.metadata = other.metadata(for: protocolName) ?? ByteBuffer()
      return known
    }
    return response
  }

  // MARK: Members

  /// Whether a member may speak for its generation.
  package func check(_ id: String, instance: String?, generation: Int32) -> KafkaErrorCode {
    if let instance {
      guard let holder = members.first(where: { $0.instance == instance }) else { return .unknownMemberID }
      guard holder.id == id else { return .fencedInstanceID }
    }
    guard let index = index(of: id) else { return .unknownMemberID }
    return generation == members[index].formerEpoch ?? self.generation ? .none : .illegalGeneration
  }

  package mutating func sync(_ request: SyncGroupRequest, _ call: Call, now: NIODeadline) -> [Action] {
    var response = SyncGroupRequest.Response()
    response.error = check(request.member, instance: request.instance, generation: request.generation)
    // An ``AssignedGroup`` tells each member its own protocol.
    let told = members.first { $0.id == request.member && $0.formerEpoch != nil }?.protocols.first?.name ?? protocolName
    let agrees = request.protocolType ?? protocolType == protocolType && request.protocolName ?? told == told
    if response.error == .none, !agrees { response.error = .inconsistentGroupProtocol }
    guard response.error == .none, let index = index(of: request.member) else { return [.sync(call, response)] }
    members[index].expiry = now + members[index].sessionTimeout
    switch phase {
    case .joining:
      response.error = .rebalanceInProgress
      return [.sync(call, response)]
    case .stable: return [.sync(call, synced(members[index]))]
    case .syncing, .storing:
      // The client has given up on an earlier request that still waits.
      response.error = .rebalanceInProgress
      let actions: [Action] = members[index].syncing.map { [.sync($0, response)] } ?? []
      members[index].syncing = call
      guard phase != .storing, request.member == leader else { return actions }
      let assignments = Dictionary(request.assignments.lazy.map { ($0.member, $0.bytes) }) { first, _ in first }
      for index in members.indices {
        let bytes = assignments[members[index].id] ?? ByteBuffer()
        // A copy: a slice would keep the whole request alive.
        members[index].assignment = ByteBuffer(bytes: bytes.readableBytesView)
        members[index].assignmentBytes = bytes.readableBytes
      }
      phase = .storing
      return actions + [store()]
    }
  }

  private func synced(_ member: Member) -> SyncGroupRequest.Response {
    var response = SyncGroupRequest.Response()
    (response.protocolType, response.protocolName) = (protocolType, protocolName)
    response.assignment = member.assignment
    return response
  }

  /// The group is in the log, so that another coordinator knows it, too.
  package mutating func stored(revision: Int, now: NIODeadline) -> [Action] {
    guard revision == self.revision, phase == .storing || phase == .stable else { return [] }
    phase = .stable
    var actions: [Action] = []
    for index in members.indices {
      let member = members[index]
      if let call = member.syncing {
        actions.append(.sync(call, synced(member)))
      } else if let call = member.joining, let response = member.heldAnswer {
        actions.append(.join(call, response))
      } else {
        continue
      }
      (members[index].joining, members[index].syncing, members[index].heldAnswer) = (nil, nil, nil)
      // It could send no heartbeat while it waited.
      members[index].expiry = now + member.sessionTimeout
    }
    return actions
  }

  /// The group is too large for the log. All members join again, so that those that do not fit can be refused there: librdkafka shows
  /// its program the errors of JoinGroup, but none of SyncGroup.
  package mutating func refuseStore(now: NIODeadline) -> [Action] {
    for index in members.indices { members[index].assignment = ByteBuffer() }
    isTooLarge = true
    return beginJoining(now) + finishJoining(now)
  }

  package mutating func heartbeat(_ request: HeartbeatRequest, now: NIODeadline) -> KafkaErrorCode {
    let error = check(request.member, instance: request.instance, generation: request.generation)
    guard error == .none, let index = index(of: request.member) else { return error }
    members[index].expiry = now + members[index].sessionTimeout
    if case .joining = phase { return .rebalanceInProgress }
    return .none
  }

  /// Whether a client may say how far the group has read. One that is no member may while there are none.
  package func checkCommit(by member: GroupMember) -> KafkaErrorCode {
    // Whatever its ID: a consumer of the new protocol makes up its own, also if it never joins.
    if member.generation < 0, members.isEmpty { return .none }
    if member.isOutsideGroup { return .unknownMemberID }
    let error = check(member.id, instance: member.instance, generation: member.generation)
    if error == .none, case .syncing = phase { return .rebalanceInProgress }
    return error
  }

  package mutating func leave(_ id: String, instance: String?, now: NIODeadline) -> (KafkaErrorCode, [Action]) {
    if promised.removeValue(forKey: id) != nil { return (.none, finishJoining(now)) }
    // An administrator names the instance alone.
    let index = instance == nil ? index(of: id) : members.firstIndex { $0.instance == instance }
    guard let index else { return (.unknownMemberID, []) }
    guard id.isEmpty || members[index].id == id else { return (.fencedInstanceID, []) }
    return (.none, remove([members[index].id], now))
  }

  private mutating func remove(_ ids: Set<String>, _ now: NIODeadline) -> [Action] {
    var actions: [Action] = []
    for member in members where ids.contains(member.id) {
      var (join, sync) = (JoinGroupRequest.Response(), SyncGroupRequest.Response())
      (join.error, join.member, sync.error) = (.unknownMemberID, member.id, .unknownMemberID)
      if let call = member.joining { actions.append(.join(call, join)) }
      if let call = member.syncing { actions.append(.sync(call, sync)) }
    }
    members.removeAll { ids.contains($0.id) }
    return actions + beginJoining(now) + (members.isEmpty ? finishJoining(now, isLate: true) : finishJoining(now))
  }

  // MARK: Time

  /// When something happens though nobody asks.
  package var deadline: NIODeadline? {
    var deadlines = Array(promised.values)
    deadlines += members.filter { $0.joining == nil && $0.syncing == nil }.map(\.expiry)
    switch phase {
    case .joining(let until, _), .syncing(let until): deadlines.append(until)
    case .stable, .storing: break
    }
    return deadlines.min()
  }

  package mutating func tick(_ now: NIODeadline) -> [Action] {
    promised = promised.filter { $0.value > now }
    var silent = Set(members.filter { $0.joining == nil && $0.syncing == nil && $0.expiry <= now }.map(\.id))
    switch phase {
    case .joining(let until, _) where until <= now:
      // A member that has joined is not silent.
      let actions = silent.isEmpty ? [] : remove(silent, now)
      return actions + finishJoining(now, isLate: true)
    case .syncing(let until) where until <= now:
      silent.formUnion(members.filter { $0.syncing == nil }.map(\.id))
    default: break
    }
    return silent.isEmpty ? finishJoining(now) : remove(silent, now)
  }
}

extension ConsumerGroup.Member {
  fileprivate mutating func take(_ request: JoinGroupRequest) {
    sessionTimeout = .milliseconds(Int64(request.sessionTimeoutMilliseconds))
    rebalanceTimeout =
      request.rebalanceTimeoutMilliseconds < 0
      ? sessionTimeout : .milliseconds(Int64(request.rebalanceTimeoutMilliseconds))
    // Copies: slices would keep alive all that was read with them.
    protocols = request.protocols.map { offer in
      .with { ($0.name, $0.metadata) = (offer.name, ByteBuffer(bytes: offer.metadata.readableBytesView)) }
    }
  }
}
