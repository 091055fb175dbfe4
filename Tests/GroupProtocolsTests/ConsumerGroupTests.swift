import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState
import Testing

@testable import GroupProtocols

@Suite struct ConsumerGroupTests {
  /// A group and its clients: what each is answered is a line.
  private struct World {
    var group = ConsumerGroup()
    var now = NIODeadline.uptimeNanoseconds(1_000_000_000)
    private var calls: [ConsumerGroup.Call: String] = [:]
    private(set) var ids: [String: String] = [:]
    private(set) var lastJoined = JoinGroupRequest.Response()
    private var lastCall: ConsumerGroup.Call = 100
    private var story: [String] = []
    private var stores: [Int] = []

    /// Returns the events since the last call.
    mutating func takeEvents() -> [String] {
      defer { story = [] }
      return story
    }

    mutating func take(_ actions: [ConsumerGroup.Action]) {
      for case .join(let call, let response) in actions where [.memberIDRequired, .none].contains(response.error) {
        ids[calls[call] ?? "?"] = response.member
      }
      for action in actions {
        switch action {
        case .join(let call, let response):
          lastJoined = response
          let name = calls.removeValue(forKey: call) ?? "?"
          let members = response.members.map { id in ids.first { $0.value == id.id }?.key ?? "?" }
          story.append(
            response.error == .none
              ? "\(name) joined \(response.generation) by \(response.protocolName ?? "")"
                + (members.isEmpty ? "" : ", leads \(members.joined(separator: " "))")
              : "\(name) join: \(response.error)")
        case .sync(let call, let response):
          let name = calls.removeValue(forKey: call) ?? "?"
          story.append(
            "\(name) sync: \(response.error == .none ? String(buffer: response.assignment) : "\(response.error)")")
        case .store: stores.append(group.revision)
        }
      }
    }

    mutating func join(
      _ name: String, protocols: [String] = ["range"], instance: String? = nil, version: Int16 = 3,
      metadata: ByteBuffer? = nil
    ) {
      var request = JoinGroupRequest()
      request.sessionTimeoutMilliseconds = 10_000
      request.rebalanceTimeoutMilliseconds = 30_000
      request.protocolType = "consumer"
      request.protocols = protocols.map { GroupProtocol($0, metadata: metadata ?? ByteBuffer(string: name)) }
      request.member = ids[name] ?? ""
      request.instance = instance
      let call = call(of: name)
      take(group.join(request, version: version, client: name, host: "", newID: "\(name)-\(call)", call, now: now))
    }

    mutating func sync(_ name: String, _ assignments: [String: String] = [:]) {
      var request = SyncGroupRequest()
      (request.member, request.generation) = (ids[name] ?? "", group.generation)
      request.assignments = assignments.map { .init(ids[$0] ?? "", ByteBuffer(string: $1)) }
      let call = call(of: name)
      take(group.sync(request, call, now: now))
    }

    private mutating func call(of name: String) -> ConsumerGroup.Call {
      lastCall += 1
      calls[lastCall] = name
      return lastCall
    }

    /// A static member's next process, which has no ID.
    mutating func restart(_ name: String, protocols: [String] = ["range"], version: Int16 = 5, _ metadata: ByteBuffer) {
      ids[name] = nil
      join(name, protocols: protocols, instance: name, version: version, metadata: metadata)
    }

    /// Two static members of topic `orders` with their assignments; `a` leads.
    mutating func settleStatic(protocols: [String] = ["range"]) {
      for name in ["a", "b"] {
        restart(name, protocols: protocols, .subscription(["orders"], userData: "owns \(name)"))
      }
      advance(by: .seconds(1))
      sync("b")
      sync("a", ["a": "0 1", "b": "2"])
      finishStores()
      _ = takeEvents()
    }

    /// The group as the next coordinator has it.
    func reloaded() throws -> ConsumerGroup {
      try StoredGroup(decoding: StoredGroup(group: group).encoded, now: now).group
    }

    mutating func finishStores() {
      for revision in stores { take(group.stored(revision: revision, now: now)) }
      stores = []
    }

    mutating func heartbeat(_ name: String) -> KafkaErrorCode {
      var request = HeartbeatRequest()
      (request.member, request.generation) = (ids[name] ?? "", group.generation)
      return group.heartbeat(request, now: now)
    }

    mutating func leave(_ name: String) {
      let (error, actions) = group.leave(ids[name] ?? "", instance: nil, now: now)
      #expect(error == .none)
      take(actions)
    }

    mutating func advance(by time: TimeAmount) {
      now = now + time
      take(group.tick(now))
    }

    /// Two members with their assignments.
    mutating func settle() {
      join("a")
      join("b")
      advance(by: .seconds(1))
      sync("b")
      sync("a", ["a": "0 1", "b": "2"])
      finishStores()
      _ = takeEvents()
    }
  }

  @Test func `A member that joins again does not delay a new group`() {
    var world = World()
    for _ in 0..<2 { world.join("a", version: 4) }
    world.advance(by: .milliseconds(600))
    world.join("a", version: 4)
    world.advance(by: .milliseconds(400))
    #expect(world.takeEvents().last == "a joined 1 by range, leads a")
  }

  @Test func `The first members start together, and get what their leader assigns`() {
    var world = World()
    world.join("a")
    world.advance(by: .milliseconds(500))
    world.join("b")
    #expect(world.takeEvents() == [])
    world.advance(by: .milliseconds(900))
    #expect(world.takeEvents() == [])
    world.advance(by: .milliseconds(100))
    #expect(world.takeEvents() == ["a joined 1 by range, leads a b", "b joined 1 by range"])
    world.sync("b")
    world.sync("a", ["a": "0 1", "b": "2"])
    // Another coordinator has to know of it first.
    #expect(world.takeEvents() == [])
    world.finishStores()
    #expect(world.takeEvents() == ["a sync: 0 1", "b sync: 2"])
    #expect(world.group.state == "Stable" && world.heartbeat("a") == .none)
  }

  @Test func `Whoever comes makes the others join again`() {
    var world = World()
    world.settle()
    world.join("c")
    #expect(world.heartbeat("a") == .rebalanceInProgress)
    world.join("a")
    #expect(world.takeEvents() == [])
    world.join("b")
    #expect(world.takeEvents() == ["a joined 2 by range, leads a b c", "b joined 2 by range", "c joined 2 by range"])
  }

  @Test func `Whoever leaves or falls silent is gone, and the others go on`() {
    var world = World()
    world.settle()
    world.leave("a")
    #expect(world.heartbeat("b") == .rebalanceInProgress)
    world.join("b")
    #expect(world.takeEvents() == ["b joined 2 by range, leads b"])
    world.sync("b", ["b": "0 1 2"])
    world.finishStores()
    #expect(world.takeEvents() == ["b sync: 0 1 2"])
    world.advance(by: .seconds(9))
    #expect(world.heartbeat("b") == .none)
    world.advance(by: .seconds(9))
    #expect(world.group.members.count == 1)
    world.advance(by: .seconds(1))
    #expect(world.group.state == "Empty" && world.heartbeat("b") == .unknownMemberID)
  }

  @Test func `Who does not join in time is left behind`() {
    var world = World()
    world.settle()
    world.join("c")
    for _ in 0..<3 {
      world.advance(by: .seconds(9))
      _ = world.heartbeat("a")
      _ = world.heartbeat("b")
    }
    world.join("a")
    world.advance(by: .seconds(3))
    #expect(world.takeEvents() == ["a joined 2 by range, leads a c", "c joined 2 by range"])
    #expect(world.heartbeat("b") == .unknownMemberID)
  }

  @Test func `Newer clients are told their ID first, and nobody else's is taken`() {
    var world = World()
    world.join("a", version: 4)
    #expect(world.takeEvents() == ["a join: memberIDRequired"])
    world.join("a", version: 4)
    world.advance(by: .seconds(1))
    #expect(world.takeEvents() == ["a joined 1 by range, leads a"])
    var stranger = SyncGroupRequest()
    stranger.member = "x"
    #expect(world.group.check("x", instance: nil, generation: 1) == .unknownMemberID)
  }

  @Test func `Members agree on a protocol that all know, or are refused`() {
    var world = World()
    world.join("a", protocols: ["sticky", "range"])
    world.join("b", protocols: ["range", "roundrobin"])
    world.join("c", protocols: ["roundrobin"])
    #expect(world.takeEvents() == ["c join: inconsistentGroupProtocol"])
    world.advance(by: .seconds(1))
    #expect(world.takeEvents() == ["a joined 1 by range, leads a b", "b joined 1 by range"])
  }

  @Test func `A static member restarts with other metadata and no rebalance, once the log has its new ID`() {
    var world = World()
    world.settleStatic()
    let old = world.ids["b"] ?? ""
    world.restart("b", .subscription(["orders"]))
    #expect(world.takeEvents() == [])
    world.finishStores()
    world.sync("b")
    #expect(world.takeEvents() == ["b joined 1 by range", "b sync: 2"])
    #expect(world.group.check(old, instance: "b", generation: 1) == .fencedInstanceID)
    #expect(world.heartbeat("a") == .none && world.heartbeat("b") == .none)
  }

  @Test(arguments: [5, 9] as [Int16])
  func `A static leader restarts without a rebalance, and assigns nothing`(version: Int16) {
    var world = World()
    world.settleStatic()
    let old = world.ids["a"] ?? ""
    world.restart("a", version: version, .subscription(["orders"]))
    world.finishStores()
    #expect(world.lastJoined.leader == (version == 9 ? world.ids["a"] : old))
    #expect(world.lastJoined.skipsAssignment == (version == 9))
    world.sync("a")
    #expect(world.takeEvents() == ["a joined 1 by range" + (version == 9 ? ", leads a b" : ""), "a sync: 0 1"])
    #expect(world.heartbeat("b") == .none && world.group.leader == world.ids["a"])
  }

  @Test(arguments: [(["range"], ["orders", "audits"]), (["sticky"], ["orders"])])
  func `A static member that restarts with other topics or another protocol causes a rebalance`(
    protocols: [String], topics: [String]
  ) {
    var world = World()
    world.settleStatic(protocols: ["range", "sticky"])
    world.restart("b", protocols: protocols, .subscription(topics))
    #expect(world.heartbeat("a") == .rebalanceInProgress)
  }

  @Test func `The session of a member that waited for a slow assignment begins with the answer`() {
    var world = World()
    world.join("a")
    world.join("b")
    world.advance(by: .seconds(1))
    world.sync("b")
    for _ in 0..<3 {
      world.advance(by: .seconds(8))
      #expect(world.heartbeat("a") == .none)
    }
    world.sync("a", ["a": "0", "b": "1"])
    world.advance(by: .seconds(11))
    world.finishStores()
    world.advance(by: .seconds(9))
    #expect(world.heartbeat("a") == .none && world.heartbeat("b") == .none)
  }

  @Test func `A sync that is repeated answers the one before it`() {
    var world = World()
    world.join("a")
    world.join("b")
    world.advance(by: .seconds(1))
    _ = world.takeEvents()
    world.sync("b")
    world.sync("b")
    #expect(world.takeEvents() == ["b sync: rebalanceInProgress"])
  }

  @Test func `Only the chosen protocol's metadata is stored, and the estimate is a little above the size`() throws {
    var world = World()
    let topics = (0..<300).map { "billing.invoices.europe.changelog.v2-\($0)" }
    for member in 0..<50 {
      world.join("m\(member)", protocols: ["range", "roundrobin"], metadata: .subscription(topics))
    }
    world.advance(by: .seconds(1))
    world.sync("m0", ["m0": String(repeating: "x", count: 20_000)])
    world.finishStores()
    let stored = StoredGroup(group: world.group, owner: "ann")
    #expect(stored.encoded.readableBytes < 700_000)
    #expect(0...3000 ~= stored.estimatedBytes - stored.encoded.readableBytes)
    #expect(try world.reloaded().subscribedTopics == Set(topics))
  }

  @Test func `The next coordinator can change to another protocol, without a static member that is away`() throws {
    var world = World()
    world.settleStatic(protocols: ["range", "sticky"])
    world.group = try world.reloaded()
    world.restart("a", protocols: ["sticky"], .subscription(["orders"]))
    for _ in 0..<4 {
      #expect(world.heartbeat("b") == .rebalanceInProgress)
      world.advance(by: .seconds(8))
    }
    #expect(world.takeEvents() == ["a joined 2 by sticky, leads a"])
  }

  @Test func `A group is stored as earlier releases read and write it, followed by the additions`() throws {
    // Version 1, generation 1, and the member "m" with the protocol "r" and the assignment "A".
    let earlier: [UInt8] =
      [0, 1, 0, 0, 0, 1, 2, 99, 2, 114, 2, 109, 2, 2, 109, 0, 1, 1] + [0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 9]
      + [2, 2, 114, 2, 77, 0, 2, 65, 0, 0]
    var stored = try StoredGroup(decoding: ByteBuffer(bytes: earlier), now: .now())
    #expect(stored.owner == nil && stored.group.members.map(\.assignment) == [ByteBuffer(string: "A")])
    stored.owner = "ann"
    stored.group.leftTopics.since["audits"] = Timestamp(microseconds: 7)
    #expect(stored.encoded.readableBytesView.starts(with: earlier))
    let read = try StoredGroup(decoding: stored.encoded, now: .now())
    #expect(read.owner == "ann" && read.group.leftTopics == stored.group.leftTopics)
  }

  @Test func `A rebalance ends when the last member that it waits for leaves`() {
    var world = World()
    world.settle()
    world.join("a")
    world.leave("b")
    #expect(world.takeEvents() == ["a joined 2 by range, leads a"])
  }

  @Test func `A group whose members all die in a rebalance becomes empty and can be joined`() {
    var world = World()
    world.settle()
    world.join("a")
    for _ in 0..<2 { world.advance(by: .seconds(31)) }
    #expect(world.group.state == "Empty" && world.group.deadline == nil)
    _ = world.takeEvents()
    world.join("c")
    world.advance(by: .seconds(1))
    #expect(world.takeEvents() == ["c joined 4 by range, leads c"])
  }

  @Test func `A static member comes back with new timeouts`() {
    var world = World()
    world.join("a", instance: "left")
    world.advance(by: .seconds(1))
    var request = JoinGroupRequest()
    (request.sessionTimeoutMilliseconds, request.protocolType, request.instance) = (99_000, "consumer", "left")
    request.protocols = [GroupProtocol("range", metadata: ByteBuffer())]
    _ = world.group.join(request, version: 5, client: "a", host: "", newID: "new", 7, now: world.now)
    #expect(world.group.members.map(\.sessionTimeout) == [.seconds(99)])
    // It does not join the next generation, so it cannot lead that.
    _ = world.takeEvents()
    world.join("b")
    world.advance(by: .seconds(90))
    _ = world.group.heartbeat(.with { ($0.member, $0.generation) = ("new", 2) }, now: world.now)
    world.advance(by: .seconds(10))
    #expect(world.takeEvents() == ["b joined 3 by range, leads ? b"])
  }

  @Test func `Another coordinator goes on with the group as it was`() throws {
    var world = World()
    world.settle()
    world.group = try world.reloaded()
    #expect(world.heartbeat("a") == .none && world.heartbeat("b") == .none && world.group.state == "Stable")
    world.sync("b")
    #expect(world.takeEvents() == ["b sync: 2"])
    world.advance(by: .seconds(10))
    #expect(world.group.state == "Empty")
  }

  @Test func `Only members say how far the group has read, or anybody while there are none`() {
    var world = World()
    var member = GroupMember(id: "", instance: nil, generation: -1)
    let unjoined = GroupMember(id: "made up by the client", instance: nil, generation: -1)
    #expect([member, unjoined].map(world.group.checkCommit) == [.none, .none])
    world.settle()
    #expect(world.group.checkCommit(by: unjoined) == .unknownMemberID)
    #expect(world.group.checkCommit(by: member) == .unknownMemberID)
    (member.id, member.generation) = (world.ids["a"] ?? "", 1)
    #expect(world.group.checkCommit(by: member) == .none)
    member.generation = 0
    #expect(world.group.checkCommit(by: member) == .illegalGeneration)
  }
}

extension ByteBuffer {
  /// A consumer's metadata.
  static func subscription(_ topics: [String], userData: String = "") -> ByteBuffer {
    var bytes = ByteBuffer(integer: Int16(0))
    bytes.writeInteger(Int32(topics.count))
    for topic in topics {
      bytes.writeInteger(Int16(topic.utf8.count))
      bytes.writeString(topic)
    }
    bytes.writeInteger(Int32(userData.utf8.count))
    bytes.writeString(userData)
    return bytes
  }
}
