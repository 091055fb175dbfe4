import KafkaProtocol
import NIOCore
import TestSupport
import Testing

@testable import Broker
@testable import GroupProtocols
@testable import LogFormat
@testable import ReplicatedState

@Suite struct AssignedGroupTests {
  private typealias Request = ConsumerGroupHeartbeatRequest

  /// A coordinator with the topic `a` of four partitions. Answers read "EPOCH: PARTITIONS", without partitions if they are unchanged.
  private final class World {
    var group = AssignedGroup()
    var table = TopicTable()
    var now = NIODeadline.uptimeNanoseconds(0)
    private var stored = GroupTable()
    private(set) var lastChange: GroupChange?

    var topics: GroupTopics { GroupTopics(table: table) }

    init(partitions: Int = 4) { create("a", partitions) }

    func create(_ text: String, _ partitions: Int) {
      guard let name = try? TopicName(text) else { preconditionFailure("\(text) is no name of a topic") }
      table.apply(
        .create(
          id: TopicID(high: 7, low: UInt64(table.nextNumber.rawValue)), name: name, partitions: partitions,
          settings: .init()))
    }

    func partitions(_ indices: [Int]) -> PartitionSet { topics.partitions(in: ["a": indices]) }

    private func store() {
      lastChange = group.takeChange()
      if let lastChange { stored.apply(GroupChanges([("g", lastChange)]), at: Timestamp(microseconds: 0)) }
    }

    func wait(_ seconds: Int64) {
      now = now + .seconds(seconds)
      group.tick(now)
      store()
    }

    func changeLeader() throws {
      let saved = try #require(stored.groups["g"])
      group = try AssignedGroup(decoding: saved.generation, records: saved.records, now: now)
    }

    /// A second after the last request, so that a target is not postponed.
    @discardableResult
    func send(
      _ id: String, _ epoch: Int32, owns: [Int]? = nil, after: Int64 = 1, matches: Set<String> = [],
      _ change: (inout Request) -> Void = { _ in }
    ) -> String {
      wait(after)
      var request = Request.with { ($0.group, $0.member, $0.epoch) = ("g", id, epoch) }
      request.owned = owns.map { partitions($0).asHeartbeatTopics }
      if epoch == 0 {
        (request.topics, request.owned, request.rebalanceTimeoutMilliseconds) = ([Text("a")], [], 10_000)
      }
      change(&request)
      let response =
        AssignedGroup.refusal(of: request, version: 1)
        ?? group.heartbeat(request, client: "c", host: "h", matches: matches, topics, now: now)
      store()
      guard response.error == .none else { return "\(response.error)" }
      return "\(response.epoch)"
        + (response.assignment.map { ": " + $0.flatMap(\.partitions).map { "\($0.value)" }.joined() } ?? "")
    }

    /// Joins and syncs, as a cooperative member of the classic protocol.
    func joinClassic(_ id: String, owns: [Int]) -> String {
      wait(1)
      let joined = group.join(
        Self.join(id, owns: owns), version: 5, client: "c", host: "h", newID: "new", topics, now: now)
      let synced = group.sync(.with { ($0.member, $0.generation) = (id, joined.generation) }, topics, now: now)
      store()
      return "\(joined.generation): "
        + (ConsumerProtocol.assignment(in: synced.assignment)["a"] ?? []).map(String.init).joined()
    }

    func beatClassic(_ id: String, _ generation: Int32) -> KafkaErrorCode {
      wait(1)
      return group.heartbeat(.with { ($0.member, $0.generation) = (id, generation) }, topics, now: now)
    }

    static func join(_ id: String, owns: [Int]) -> JoinGroupRequest {
      var metadata = ConsumerProtocol.subscription(to: ["a"])
      metadata.setInteger(Int16(1), at: metadata.readerIndex)
      var owned = ConsumerProtocol.bytes(of: ["a": owns])
      owned.moveReaderIndex(forwardBy: 2)
      metadata.writeImmutableBuffer(owned)
      return .with {
        ($0.member, $0.protocolType, $0.protocols) = (
          id, "consumer", [GroupProtocol("cooperative-sticky", metadata: metadata)]
        )
        ($0.sessionTimeoutMilliseconds, $0.rebalanceTimeoutMilliseconds) = (30_000, 10_000)
      }
    }

    /// Member x has all partitions, and has been told to release 2 and 3 for member y.
    static func handingOver() -> World {
      let world = World()
      #expect([world.send("x", 0), world.send("y", 0), world.send("x", 1)] == ["1: 0123", "2: ", "1: 01"])
      return world
    }
  }

  @Test(arguments: [false, true]) func `A partition is given only after its release, also by another leader`(
    changesLeader: Bool
  ) throws {
    let world = World.handingOver()
    let steps: [(String, Int32, [Int]?, String)] = [
      ("y", 2, nil, "2"), ("x", 1, nil, "1"), ("x", 1, [0, 1, 2], "1: 01"), ("y", 2, nil, "2"), ("x", 1, [0, 1], "2"),
      ("y", 2, nil, "2: 23"),
    ]
    for (id, epoch, owns, answer) in steps {
      #expect(world.group.state == "Reconciling")
      if changesLeader { try world.changeLeader() }
      #expect(world.send(id, epoch, owns: owns) == answer)
    }
    if changesLeader { try world.changeLeader() }
    #expect([world.send("x", 2), world.send("y", 2, owns: [2, 3])] == ["2", "2"])
    #expect(world.lastChange == nil && world.group.state == "Stable")
  }

  @Test func `A member whose answer was lost gets it again, and one that is further behind is fenced and can return`() {
    let world = World.handingOver()
    #expect([world.send("x", 1, owns: [0, 1]), world.send("x", 1, owns: [0, 1])] == ["2", "2"])
    #expect(
      [world.send("x", 1), world.send("x", 1, owns: [3]), world.send("x", 3)]
        == Array(repeating: "fencedMemberEpoch", count: 3))
    #expect([world.send("x", 0), world.send("z", 2)] == ["2: 01", "unknownMemberID"])
  }

  @Test func `A member that does not release, or falls silent, loses its partitions`() {
    let world = World.handingOver()
    #expect(
      [world.send("x", 1, after: 9), world.send("x", 1), world.send("y", 2)] == ["1", "unknownMemberID", "3: 0123"])
    world.wait(44)
    #expect(world.group.deadline == world.now + .seconds(1))
    world.wait(1)
    #expect(world.group.state == "Empty" && world.group.targets.isEmpty)
  }

  @Test(arguments: [false, true])
  func `A new match of a pattern is assigned once all members know it, or after a heartbeat's time`(isHidden: Bool) {
    let world = World()
    for id in ["x", "y"] { world.send(id, 0, matches: ["a"]) { ($0.topics, $0.pattern) = ([], ".*") } }
    world.send("x", 1, owns: [0, 1, 2, 3], matches: ["a"])
    world.send("x", 1, owns: [0, 1], matches: ["a"])
    #expect(world.send("y", 2, matches: ["a"]) == "2: 23")
    let before = world.group.targets
    world.create("b", 4)
    world.send("x", 2, matches: ["a", "b"])
    #expect(world.group.targets == before)
    world.send("y", 2, after: isHidden ? 6 : 4, matches: isHidden ? ["a"] : ["a", "b"])
    #expect(world.group.targets.mapValues(\.count) == ["x": 4, "y": 4])
    #expect(before.allSatisfy { $1.isSubset(of: world.group.targets[$0] ?? []) } != isHidden)
  }

  @Test func `Members that start together share one target`() {
    let world = World()
    #expect(["w", "x", "y", "z"].map { world.send($0, 0, after: 0) } == ["1: 0123", "1: ", "1: ", "1: "])
    #expect(world.group.state == "Assigning" && world.send("w", 1) == "1: 0")
  }

  @Test func `The next process of a static member gets its partitions, and nothing moves`() {
    let world = World()
    let named: (inout Request) -> Void = { $0.instance = "i" }
    #expect([world.send("x", 0, named), world.send("y", 0, named)] == ["1: 0123", "unreleasedInstanceID"])
    #expect(
      [world.send("x", -2, named), world.send("y", 0, named), world.send("x", 1, named)] == [
        "-2", "1: 0123", "fencedInstanceID",
      ])
    #expect(world.send("y", -2, named) == "-2")
    // Its assignor counts (KAFKA-20434).
    #expect(
      world.send("z", 0) { ($0.instance, $0.assignor) = ("i", "range") } == "2: 0123" && world.group.assignor == "range"
    )
  }

  @Test func `Added partitions are assigned, and those of a deleted topic are taken back`() throws {
    let world = World(partitions: 1)
    #expect(world.send("x", 0) == "1: 0")
    let id = try #require(world.topics.shape(of: "a")).id
    world.table.apply(.alter(id: id, partitions: 2, settings: nil))
    #expect(world.send("x", 1) == "2: 01")
    world.table.apply(.softDelete(id: id))
    #expect([world.send("x", 2), world.send("x", 2, owns: [])] == ["2: ", "3"])
  }

  @Test func `An earlier epoch commits only in partitions that the member has had since`() {
    let world = World.handingOver()
    func check(_ id: String, _ epoch: Int32, _ index: Int) -> KafkaErrorCode {
      world.group.checkCommit(by: GroupMember(id: id, instance: nil, generation: epoch), in: world.partitions([index]))
    }
    #expect(check("x", 1, 3) == .none)
    world.send("x", 1, owns: [0, 1])
    #expect(
      [check("x", 1, 0), check("x", 1, 3), check("x", 3, 0), check("", -1, 0)] == [
        .none, .staleMemberEpoch, .staleMemberEpoch, .unknownMemberID,
      ])
  }

  @Test func `Malformed heartbeats are refused`() {
    let changes: [(inout Request) -> Void] = [
      { $0.member = "" }, { $0.group = " " }, { $0.instance = "" }, { $0.epoch = -3 }, { $0.epoch = -2 },
      { $0.owned = nil },
      { $0.topics = nil }, { $0.rebalanceTimeoutMilliseconds = -1 },
    ]
    for change in changes { #expect(World().send("x", 0, change) == "invalidRequest") }
    #expect(World().send("x", 0) { $0.assignor = "sticky" } == "unsupportedAssignor")
  }

  // MARK: Classic members

  private func classicGroup(assignment: ByteBuffer, owns: [Int] = []) -> ConsumerGroup {
    var member = ConsumerGroup.member("old", World.join("old", owns: owns), "c", "h")
    member.assignment = assignment
    return ConsumerGroup(
      generation: 5, protocolType: "consumer", protocolName: "cooperative-sticky", leader: "old", members: [member])
  }

  @Test func `A classic group is rolled to the consumer protocol`() throws {
    let world = World()
    // It is between the rounds of a cooperative rebalance, and may still read partition 3.
    let classic = classicGroup(assignment: ConsumerProtocol.bytes(of: ["a": [0, 1, 2]]), owns: [0, 1, 2, 3])
    world.group = try AssignedGroup(converting: classic, world.topics, now: world.now)
    #expect(world.send("x", 0) == "6: " && world.beatClassic("old", 5) == .rebalanceInProgress)
    try world.changeLeader()
    #expect([world.joinClassic("old", owns: [0, 1, 2]), world.send("x", 6)] == ["5: 01", "6: 3"])
    #expect([world.joinClassic("old", owns: [0, 1]), world.send("x", 6)] == ["6: 01", "6: 23"])
    #expect(
      [world.beatClassic("old", 6), world.beatClassic("old", 5), world.beatClassic("x", 6)] == [
        .none, .illegalGeneration, .unknownMemberID,
      ])
    #expect(world.group.leave("old", instance: nil) == .none && world.send("x", 6) == "7: 0123")
  }

  /// The classic members `old` and `other` have the epochs 5 and 6, and `x` has the consumer protocol.
  private func mixedWorld() throws -> World {
    let world = World()
    let classic = classicGroup(assignment: ConsumerProtocol.bytes(of: ["a": [0, 1, 2, 3]]))
    world.group = try AssignedGroup(converting: classic, world.topics, now: world.now)
    #expect(world.send("x", 0) { $0.instance = "i" } == "6: ")
    _ = world.group.join(
      Self.offer("other", ["roundrobin", "sticky"]), version: 5, client: "c", host: "h", newID: "", world.topics,
      now: world.now)
    #expect(world.group.members.mapValues(\.epoch) == ["old": 5, "x": 6, "other": 6])
    #expect(!world.group.hasOnlyClassicMembers)
    return world
  }

  private static func offer(_ id: String, _ names: [String]) -> JoinGroupRequest {
    var request = World.join(id, owns: [])
    request.protocols = names.map { GroupProtocol($0, metadata: ConsumerProtocol.subscription(to: ["a"])) }
    return request
  }

  /// - Returns: for each member that is answered, its generation, its protocol and the size of the group that it leads.
  private func rejoin(_ group: inout ConsumerGroup, _ id: String, _ names: [String], _ world: World) -> [String] {
    Self.answers(group.join(Self.offer(id, names), version: 5, client: "c", host: "h", newID: "", 1, now: world.now))
  }

  private static func answers(_ actions: [ConsumerGroup.Action]) -> [String] {
    actions.compactMap { action in
      guard case .join(_, let answer) = action else { return nil }
      guard answer.error == .none else { return "\(answer.error)" }
      return "\(answer.member) \(answer.generation) \(answer.protocolName ?? "") \(answer.members.count)"
    }
  }

  @Test(arguments: [false, true])
  func `Classic members that are left alone commit with their epochs until they have rebalanced`(
    changesLeader: Bool
  ) throws {
    let world = try mixedWorld()
    #expect(world.send("x", -1) == "-1")
    if changesLeader { try world.changeLeader() }
    try #require(world.group.hasOnlyClassicMembers)
    var group = world.group.returningToClassicProtocol(now: world.now)
    func commits() -> [KafkaErrorCode] {
      [("old", 5), ("other", 6), ("old", 7), ("x", 6)].map {
        group.checkCommit(by: GroupMember(id: $0, instance: nil, generation: $1))
      }
    }
    #expect(group.heartbeat(.with { ($0.member, $0.generation) = ("old", 5) }, now: world.now) == .rebalanceInProgress)
    let sync = SyncGroupRequest.with { ($0.member, $0.generation, $0.protocolName) = ("other", 6, "roundrobin") }
    #expect(group.sync(sync, 9, now: world.now) == [.sync(9, .with { $0.error = .rebalanceInProgress })])
    // The protocol that they share is the first choice of neither, so the group has not kept it.
    #expect(rejoin(&group, "old", ["cooperative-sticky", "sticky"], world) == [])
    #expect(commits() == [.none, .none, .illegalGeneration, .unknownMemberID])
    #expect(rejoin(&group, "other", ["roundrobin"], world) == ["inconsistentGroupProtocol"])
    #expect(rejoin(&group, "other", ["roundrobin", "sticky"], world) == ["old 8 sticky 2", "other 8 sticky 0"])
    #expect(commits() == [.illegalGeneration, .illegalGeneration, .illegalGeneration, .unknownMemberID])
  }

  @Test func `A group has only classic members once the other one has expired, and not while it pauses`() throws {
    let world = try mixedWorld()
    #expect(world.send("x", -2) { $0.instance = "i" } == "-2")
    world.group.deadlines["old"]?.session = .distantFuture
    world.group.deadlines["other"]?.session = .distantFuture
    world.wait(44)
    #expect(!world.group.hasOnlyClassicMembers)
    world.wait(1)
    #expect(world.group.hasOnlyClassicMembers)
  }

  @Test func `A static classic member that replaces the last other one keeps its place while it is away`() throws {
    let world = try mixedWorld()
    var request = Self.offer("", ["range"])
    request.instance = "i"
    _ = world.group.join(request, version: 5, client: "c", host: "h", newID: "static", world.topics, now: world.now)
    try #require(world.group.hasOnlyClassicMembers)
    var group = world.group.returningToClassicProtocol(now: world.now)
    #expect(rejoin(&group, "other", ["roundrobin", "sticky"], world) == [])
    #expect(Self.answers(group.tick(world.now + .seconds(10))) == ["other 8 roundrobin 2"])
    #expect(
      group.members.map { ConsumerProtocol.topics(inSubscription: $0.metadata(for: "roundrobin")) } == [["a"], ["a"]])
  }

  @Test func `A group whose assignor passes its own data is not taken over`() {
    var assignment = ConsumerProtocol.bytes(of: ["a": [0]])
    assignment.setInteger(Int32(1), at: assignment.writerIndex - 4)
    assignment.writeInteger(UInt8(1))
    #expect(throws: KafkaErrorCode.groupNotFound) {
      try AssignedGroup(converting: classicGroup(assignment: assignment), World().topics, now: .uptimeNanoseconds(0))
    }
  }

  // MARK: Assignors

  @Test func `One more member of 200 takes its share, and no other partition moves`() {
    let world = World(partitions: 700)
    world.create("b", 305)
    func assign(_ current: [PartitionSet]) -> [PartitionSet] {
      UniformAssignor.assign(current.map { .init(topics: ["a", "b"], current: $0) }, world.topics)
    }
    let before = assign(Array(repeating: [], count: 200))
    let after = assign(before + [[]])
    #expect(assign(before) == before && Set(before.map(\.count)) == [5, 6] && Set(after.map(\.count)) == [5])
    #expect(zip(before, after).allSatisfy { $1.isSubset(of: $0) })
  }

  @Test(arguments: 0..<50 as Range<UInt64>)
  func `With any subscriptions each partition has one subscriber, and no move would help`(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let (world, names) = (World(), ["a", "b", "c", "d"])
    for name in names.dropFirst() { world.create(name, .random(in: 1...20, using: &random)) }
    var current = Array(repeating: PartitionSet(), count: .random(in: 1...8, using: &random))
    for _ in 0..<3 {
      let subscribers = current.map {
        UniformAssignor.Subscriber(topics: Set(names.filter { _ in .random(using: &random) }), current: $0)
      }
      current = UniformAssignor.assign(subscribers, world.topics)
      for name in names {
        let readers = subscribers.indices.filter { subscribers[$0].topics.contains(name) }
        let held = current.map { world.topics.assignment(of: $0)[name] ?? [] }
        #expect(
          held.joined().sorted() == Array(0..<(readers.isEmpty ? 0 : world.topics.shape(of: name)?.partitions ?? 0)))
        for holder in held.indices where !held[holder].isEmpty {
          #expect(readers.contains(holder) && readers.allSatisfy { current[holder].count <= current[$0].count + 1 })
        }
      }
    }
  }

  @Test func `A pattern matches whole names, in RE2's syntax and within a size`() throws {
    let names = ["orders", "orders.eu", "Orders.us", String(repeating: "a", count: 249)]
    #expect(try TopicPatterns.names(matching: #"(?i)orders\.\w+"#, among: names) == ["orders.eu", "Orders.us"])
    #expect(try TopicPatterns.names(matching: "(a+)+b", among: names).isEmpty)
    for pattern in ["(", "(?=a)", "(.{1000}){1}.{1000}.{1000}.{1000}.{1000}"] {
      #expect(throws: TopicPatterns.Invalid.self) { try TopicPatterns.names(matching: pattern, among: names) }
    }
  }
}
