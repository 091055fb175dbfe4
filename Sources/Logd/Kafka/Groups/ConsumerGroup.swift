import KafkaProtocol
import NIOCore

/// A consumer group of Kafka's classic protocol, as its coordinator sees it. A value: it is told who asks and what time it is, and says whom to
/// answer what.
///
/// Members join, and wait until all have: that begins a generation. One of them, the leader, assigns partitions, and each gets its part when it
/// syncs. Whoever comes, leaves or falls silent makes all others join again.
struct ConsumerGroup {
  /// Names a request that waits.
  typealias Call = UInt64

  enum Action: Equatable {
    case join(Call, JoinGroupRequest.Response)
    case sync(Call, SyncGroupRequest.Response)
    /// Keep ``stored``; ``stored(_:)`` is told when that is done.
    case store
  }

  struct Member: Equatable {
    var id: String
    var instance: String?
    /// What its client calls itself, and where it is.
    var client: String
    var host: String
    var sessionTimeout: TimeAmount
    var rebalanceTimeout: TimeAmount
    var protocols: [GroupProtocol]
    var assignment = ByteBuffer()
    /// Without a word from it until then it is gone.
    var expiry = NIODeadline.distantFuture
    var joining: Call?
    var syncing: Call?
  }

  enum Phase: Equatable {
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
  private static let sessionTimeouts = 1_000...1_800_000
  static let newGroupDelay = TimeAmount.seconds(1)

  private(set) var members: [Member] = []
  private(set) var phase = Phase.stable
  private(set) var generation: Int32 = 0
  private(set) var protocolType = ""
  private(set) var protocolName = ""
  private(set) var leader = ""
  /// Given to clients who have yet to join with them.
  private var promised: [String: NIODeadline] = [:]

  init() {}

  private func place(of id: String) -> Int? { members.firstIndex { $0.id == id } }

  /// Nobody is in it, or about to be.
  var isEmpty: Bool { members.isEmpty && promised.isEmpty }

  /// About what it holds in memory.
  var byteCount: Int {
    members.reduce(promised.count * Self.memberBytes) {
      $0 + Self.bytes(of: $1.protocols) + $1.assignment.readableBytes
    }
  }

  /// For a member's names and times, and as much for each protocol beside its metadata.
  private static let memberBytes = 512

  static func bytes(of protocols: [GroupProtocol]) -> Int {
    protocols.reduce(memberBytes) { $0 + memberBytes + $1.name.utf8.count + $1.metadata.readableBytes }
  }

  /// What its members read; nil where they are not consumers, whose metadata begins with a version and these topics.
  var subscribedTopics: Set<String>? {
    guard members.isEmpty || protocolType == "consumer" else { return nil }
    var topics: Set<String> = []
    for offer in members.flatMap(\.protocols) {
      var (reader, version, names) = (FieldReader(offer.metadata, version: 0, isFlexible: false), Int16(0), [Text]())
      do {
        try reader.code(&version)
        try reader.code(&names)
      } catch { return nil }
      topics.formUnion(names.map(\.value))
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
  mutating func join(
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
      if let known { return replace(known, by: newID, request, client, host, call, now) }
      if version >= 4, request.instance == nil {
        promised[newID] = now + .milliseconds(Int64(request.sessionTimeoutMilliseconds))
        return refuse(.memberIDRequired, member: newID)
      }
      id = newID
    } else if let known, members[known].id != id {
      return refuse(.fencedInstanceID)
    } else if place(of: id) == nil, promised.removeValue(forKey: id) == nil {
      return refuse(.unknownMemberID)
    }
    guard let place = place(of: id) else {
      let isFirst = members.isEmpty
      if isFirst { protocolType = request.protocolType }
      members.append(Self.member(id, request, client, host))
      return hold(call, of: members.count - 1, now, isFirst: isFirst)
    }
    let isSame = members[place].protocols == request.protocols
    update(place, request)
    // Its answer was lost: it gets it again. The leader joins again to have partitions assigned anew.
    switch phase {
    case .stable where isSame && id != leader, .syncing where isSame, .storing where isSame:
      members[place].expiry = now + members[place].sessionTimeout
      return [.join(call, joined(members[place]))]
    default: return hold(call, of: place, now)
    }
  }

  private static func member(_ id: String, _ request: JoinGroupRequest, _ client: String, _ host: String) -> Member {
    var member = Member(
      id: id, instance: request.instance, client: client, host: host, sessionTimeout: .zero, rebalanceTimeout: .zero,
      protocols: [])
    member.take(request)
    return member
  }

  private mutating func update(_ place: Int, _ request: JoinGroupRequest) { members[place].take(request) }

  /// A member that has a place of its own is back, as another process: the others need not notice.
  private mutating func replace(
    _ place: Int, by id: String, _ request: JoinGroupRequest, _ client: String, _ host: String, _ call: Call,
    _ now: NIODeadline
  ) -> [Action] {
    let (old, wasLeader) = (members[place], members[place].id == leader)
    var actions = fence(old)
    members[place].id = id
    (members[place].client, members[place].host) = (client, host)
    (members[place].joining, members[place].syncing) = (nil, nil)
    update(place, request)
    if wasLeader { leader = id }
    guard phase == .stable, !wasLeader, old.protocols == request.protocols else {
      return actions + hold(call, of: place, now)
    }
    members[place].expiry = now + members[place].sessionTimeout
    actions += [.join(call, joined(members[place])), .store]
    return actions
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
      && request.protocols.contains { wanted in others.allSatisfy { $0.protocols.contains { $0.name == wanted.name } } }
  }

  private mutating func hold(_ call: Call, of place: Int, _ now: NIODeadline, isFirst: Bool = false) -> [Action] {
    var actions: [Action] = []
    if let earlier = members[place].joining {
      var response = JoinGroupRequest.Response()
      (response.error, response.member) = (.rebalanceInProgress, members[place].id)
      actions.append(.join(earlier, response))
    }
    members[place].joining = call
    if case .joining(let until, isNew: true) = phase {
      // Others are on their way, too.
      phase = .joining(until: max(until, now + Self.newGroupDelay), isNew: true)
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
    for place in members.indices {
      guard let call = members[place].syncing else { continue }
      members[place].syncing = nil
      members[place].expiry = now + members[place].sessionTimeout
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
    // One with a place of its own may come back to it until its session ends.
    members.removeAll { $0.joining == nil && $0.instance == nil }
    promised = [:]
    generation = generation == .max ? 1 : generation + 1
    guard let first = members.first else {
      phase = .stable
      return [.store]
    }
    // A leader that is away would assign nothing.
    if place(of: leader).flatMap({ members[$0].joining }) == nil {
      leader = (members.first { $0.joining != nil } ?? first).id
    }
    protocolName = chosenProtocol
    let longest = members.map(\.rebalanceTimeout).max() ?? .zero
    phase = .syncing(until: now + longest)
    var actions: [Action] = []
    for place in members.indices {
      guard let call = members[place].joining else { continue }
      members[place].expiry = now + members[place].sessionTimeout
      members[place].joining = nil
      actions.append(.join(call, joined(members[place])))
    }
    return actions
  }

  /// Each member votes for the first that all know.
  private var chosenProtocol: String {
    let common = (members.first?.protocols ?? []).map(\.name).filter { name in
      members.allSatisfy { $0.protocols.contains { $0.name == name } }
    }
    var votes: [String: Int] = [:]
    for member in members {
      if let vote = member.protocols.first(where: { common.contains($0.name) }) { votes[vote.name, default: 0] += 1 }
    }
    return common.max {
      (votes[$0] ?? 0, common.firstIndex(of: $1) ?? 0) < (votes[$1] ?? 0, common.firstIndex(of: $0) ?? 0)
    }
      ?? ""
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
      known.metadata = other.protocols.first { $0.name == protocolName }?.metadata ?? ByteBuffer()
      return known
    }
    return response
  }

  // MARK: Members

  /// Whether a member may speak for its generation.
  func check(_ id: String, instance: String?, generation: Int32) -> KafkaErrorCode {
    if let instance, let place = members.firstIndex(where: { $0.instance == instance }), members[place].id != id {
      return .fencedInstanceID
    }
    guard place(of: id) != nil else { return .unknownMemberID }
    return generation == self.generation ? .none : .illegalGeneration
  }

  mutating func sync(_ request: SyncGroupRequest, _ call: Call, now: NIODeadline) -> [Action] {
    var response = SyncGroupRequest.Response()
    response.error = check(request.member, instance: request.instance, generation: request.generation)
    guard response.error == .none, let place = place(of: request.member) else { return [.sync(call, response)] }
    members[place].expiry = now + members[place].sessionTimeout
    switch phase {
    case .joining:
      response.error = .rebalanceInProgress
      return [.sync(call, response)]
    case .stable: return [.sync(call, synced(members[place]))]
    case .storing:
      members[place].syncing = call
      return []
    case .syncing:
      members[place].syncing = call
      guard request.member == leader else { return [] }
      for place in members.indices {
        members[place].assignment = request.assignments.first { $0.member == members[place].id }?.bytes ?? ByteBuffer()
      }
      phase = .storing
      return [.store]
    }
  }

  private func synced(_ member: Member) -> SyncGroupRequest.Response {
    var response = SyncGroupRequest.Response()
    (response.protocolType, response.protocolName) = (protocolType, protocolName)
    response.assignment = member.assignment
    return response
  }

  /// The assignments are in the log, so that another coordinator knows them, too.
  mutating func stored(generation: Int32) -> [Action] {
    guard phase == .storing, generation == self.generation else { return [] }
    phase = .stable
    return members.indices.compactMap { place in
      guard let call = members[place].syncing else { return nil }
      members[place].syncing = nil
      return .sync(call, synced(members[place]))
    }
  }

  mutating func heartbeat(_ request: HeartbeatRequest, now: NIODeadline) -> KafkaErrorCode {
    let error = check(request.member, instance: request.instance, generation: request.generation)
    guard error == .none, let place = place(of: request.member) else { return error }
    members[place].expiry = now + members[place].sessionTimeout
    if case .joining = phase { return .rebalanceInProgress }
    return .none
  }

  /// Whether a client may say how far the group has read. One that is no member may while there are none.
  func checkCommit(_ request: OffsetCommitRequest) -> KafkaErrorCode {
    if request.generation < 0, request.member.isEmpty { return members.isEmpty ? .none : .unknownMemberID }
    let error = check(request.member, instance: request.instance, generation: request.generation)
    if error == .none, case .syncing = phase { return .rebalanceInProgress }
    return error
  }

  mutating func leave(_ id: String, instance: String?, now: NIODeadline) -> (KafkaErrorCode, [Action]) {
    if promised.removeValue(forKey: id) != nil { return (.none, finishJoining(now)) }
    // An administrator names the instance alone.
    let place = instance.flatMap { instance in members.firstIndex { $0.instance == instance } } ?? place(of: id)
    guard let place else { return (.unknownMemberID, []) }
    guard id.isEmpty || members[place].id == id else { return (.fencedInstanceID, []) }
    return (.none, remove([members[place].id], now))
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
  var deadline: NIODeadline? {
    var deadlines = Array(promised.values)
    deadlines += members.filter { $0.joining == nil && $0.syncing == nil }.map(\.expiry)
    switch phase {
    case .joining(let until, _), .syncing(let until): deadlines.append(until)
    case .stable, .storing: break
    }
    return deadlines.min()
  }

  mutating func tick(_ now: NIODeadline) -> [Action] {
    promised = promised.filter { $0.value > now }
    var silent = Set(members.filter { $0.joining == nil && $0.syncing == nil && $0.expiry <= now }.map(\.id))
    switch phase {
    case .joining(let until, _) where until <= now:
      // Who has joined is not silent.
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

// MARK: - What another coordinator needs

extension ConsumerGroup {
  /// Bytes for ``GroupTable``.
  var stored: ByteBuffer {
    var stored = StoredGeneration()
    stored.generation = generation
    (stored.protocolType, stored.protocolName, stored.leader) = (protocolType, protocolName, leader)
    stored.members = members.map { member in
      var stored = StoredGeneration.Member()
      (stored.id, stored.instance, stored.client, stored.host) = (
        member.id, member.instance, member.client, member.host
      )
      stored.sessionTimeoutMilliseconds = member.sessionTimeout.nanoseconds / 1_000_000
      stored.rebalanceTimeoutMilliseconds = member.rebalanceTimeout.nanoseconds / 1_000_000
      stored.protocols = member.protocols
      stored.assignment = member.assignment
      return stored
    }
    var writer = FieldWriter(version: StoredGeneration.version, isFlexible: true)
    do throws(MalformedFields) { try writer.code(&stored) } catch {
      preconditionFailure("writing a generation cannot fail: \(error)")
    }
    var bytes = ByteBuffer(integer: StoredGeneration.version)
    bytes.writeImmutableBuffer(writer.finish().joined())
    return bytes
  }

  /// The group as the coordinator before left it. Its members have all of their time to find this one.
  init(stored bytes: ByteBuffer, now: NIODeadline) throws(MalformedFields) {
    self.init()
    var bytes = bytes
    guard let version = bytes.readInteger(as: Int16.self) else { return }
    guard version == StoredGeneration.version else {
      throw MalformedFields("a group was stored in version \(version), which this program does not know")
    }
    var (reader, stored) = (FieldReader(bytes, version: version, isFlexible: true), StoredGeneration())
    try reader.code(&stored)
    generation = stored.generation
    (protocolType, protocolName, leader) = (stored.protocolType, stored.protocolName, stored.leader)
    members = stored.members.map { stored in
      let timeout = TimeAmount.milliseconds(stored.sessionTimeoutMilliseconds)
      return Member(
        id: stored.id, instance: stored.instance, client: stored.client, host: stored.host, sessionTimeout: timeout,
        rebalanceTimeout: .milliseconds(stored.rebalanceTimeoutMilliseconds), protocols: stored.protocols,
        assignment: stored.assignment, expiry: now + timeout)
    }
  }
}

private struct StoredGeneration: Fields {
  static let version: Int16 = 1

  var generation: Int32 = 0
  var protocolType = ""
  var protocolName = ""
  var leader = ""
  var members: [Member] = []

  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&generation)
    try coder.code(&protocolType)
    try coder.code(&protocolName)
    try coder.code(&leader)
    try coder.code(&members)
  }

  struct Member: Fields {
    var id = ""
    var instance: String?
    var client = ""
    var host = ""
    var sessionTimeoutMilliseconds: Int64 = 0
    var rebalanceTimeoutMilliseconds: Int64 = 0
    var protocols: [GroupProtocol] = []
    var assignment = ByteBuffer()

    mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&instance)
      try coder.code(&client)
      try coder.code(&host)
      try coder.code(&sessionTimeoutMilliseconds)
      try coder.code(&rebalanceTimeoutMilliseconds)
      try coder.code(&protocols)
      try coder.code(&assignment)
    }
  }
}
