import KafkaProtocol
import NIOCore
import Testing

@testable import Logd

@Suite struct ConsumerGroupTests {
  /// A group and its clients: what each is answered is a line.
  private struct World {
    var group = ConsumerGroup()
    var now = NIODeadline.uptimeNanoseconds(1_000_000_000)
    private var calls: [ConsumerGroup.Call: String] = [:]
    private(set) var ids: [String: String] = [:]
    private var story: [String] = []
    private var stores: [Int32] = []

    /// What happened since the last look.
    mutating func news() -> [String] {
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
        case .store: stores.append(group.generation)
        }
      }
    }

    mutating func join(_ name: String, protocols: [String] = ["range"], instance: String? = nil, version: Int16 = 3) {
      var request = JoinGroupRequest()
      request.sessionTimeoutMilliseconds = 10_000
      request.rebalanceTimeoutMilliseconds = 30_000
      request.protocolType = "consumer"
      request.protocols = protocols.map { GroupProtocol($0, metadata: ByteBuffer(string: name)) }
      request.member = ids[name] ?? ""
      request.instance = instance
      let call = ConsumerGroup.Call(calls.count + 1000 * Int(now.uptimeNanoseconds % 997) + story.count * 31 + 1)
      calls[call] = name
      take(group.join(request, version: version, client: name, host: "", newID: "\(name)-\(call)", call, now: now))
    }

    mutating func sync(_ name: String, _ assignments: [String: String] = [:]) {
      var request = SyncGroupRequest()
      (request.member, request.generation) = (ids[name] ?? "", group.generation)
      request.assignments = assignments.map { .init(ids[$0] ?? "", ByteBuffer(string: $1)) }
      let call = ConsumerGroup.Call(1_000_000_000 + calls.count + story.count * 31)
      calls[call] = name
      take(group.sync(request, call, now: now))
    }

    mutating func finishStores() {
      for generation in stores { take(group.stored(generation: generation)) }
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
      _ = news()
    }
  }

  @Test func `The first members start together, and get what their leader assigns`() {
    var world = World()
    world.join("a")
    world.advance(by: .milliseconds(500))
    world.join("b")
    #expect(world.news() == [])
    world.advance(by: .milliseconds(900))
    #expect(world.news() == [])
    world.advance(by: .milliseconds(100))
    #expect(world.news() == ["a joined 1 by range, leads a b", "b joined 1 by range"])
    world.sync("b")
    world.sync("a", ["a": "0 1", "b": "2"])
    // Another coordinator has to know of it first.
    #expect(world.news() == [])
    world.finishStores()
    #expect(world.news() == ["a sync: 0 1", "b sync: 2"])
    #expect(world.group.state == "Stable" && world.heartbeat("a") == .none)
  }

  @Test func `Whoever comes makes the others join again`() {
    var world = World()
    world.settle()
    world.join("c")
    #expect(world.heartbeat("a") == .rebalanceInProgress)
    world.join("a")
    #expect(world.news() == [])
    world.join("b")
    #expect(world.news() == ["a joined 2 by range, leads a b c", "b joined 2 by range", "c joined 2 by range"])
  }

  @Test func `Whoever leaves or falls silent is gone, and the others go on`() {
    var world = World()
    world.settle()
    world.leave("a")
    #expect(world.heartbeat("b") == .rebalanceInProgress)
    world.join("b")
    #expect(world.news() == ["b joined 2 by range, leads b"])
    world.sync("b", ["b": "0 1 2"])
    world.finishStores()
    #expect(world.news() == ["b sync: 0 1 2"])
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
    #expect(world.news() == ["a joined 2 by range, leads a c", "c joined 2 by range"])
    #expect(world.heartbeat("b") == .unknownMemberID)
  }

  @Test func `Newer clients are told their ID first, and nobody else's is taken`() {
    var world = World()
    world.join("a", version: 4)
    #expect(world.news() == ["a join: memberIDRequired"])
    world.join("a", version: 4)
    world.advance(by: .seconds(1))
    #expect(world.news() == ["a joined 1 by range, leads a"])
    var stranger = SyncGroupRequest()
    stranger.member = "x"
    #expect(world.group.check("x", instance: nil, generation: 1) == .unknownMemberID)
  }

  @Test func `Members agree on a protocol that all know, or are refused`() {
    var world = World()
    world.join("a", protocols: ["sticky", "range"])
    world.join("b", protocols: ["range", "roundrobin"])
    world.join("c", protocols: ["roundrobin"])
    #expect(world.news() == ["c join: inconsistentGroupProtocol"])
    world.advance(by: .seconds(1))
    #expect(world.news() == ["a joined 1 by range, leads a b", "b joined 1 by range"])
  }

  @Test func `A member with a place of its own comes back without the others noticing`() {
    var world = World()
    world.join("a")
    world.join("b", instance: "left")
    world.advance(by: .seconds(1))
    world.sync("b")
    world.sync("a", ["a": "0", "b": "1"])
    world.finishStores()
    _ = world.news()
    let old = world.ids["b"] ?? ""
    // Another process of the same place, with the same subscription.
    var request = JoinGroupRequest()
    (request.sessionTimeoutMilliseconds, request.protocolType, request.instance) = (10_000, "consumer", "left")
    request.protocols = [GroupProtocol("range", metadata: ByteBuffer(string: "b"))]
    let actions = world.group.join(request, version: 5, client: "b", host: "", newID: "new", 7, now: world.now)
    guard case .join(7, let response)? = actions.first else {
      Issue.record("\(actions)")
      return
    }
    #expect(response.error == .none && response.generation == 1 && response.member == "new")
    #expect(world.group.check(old, instance: "left", generation: 1) == .fencedInstanceID)
    #expect(world.heartbeat("a") == .none)
  }

  @Test func `A rebalance ends when the last member that it waits for leaves`() {
    var world = World()
    world.settle()
    world.join("a")
    world.leave("b")
    #expect(world.news() == ["a joined 2 by range, leads a"])
  }

  @Test func `A group whose members all die in a rebalance becomes empty and can be joined`() {
    var world = World()
    world.settle()
    world.join("a")
    for _ in 0..<2 { world.advance(by: .seconds(31)) }
    #expect(world.group.state == "Empty" && world.group.deadline == nil)
    _ = world.news()
    world.join("c")
    world.advance(by: .seconds(1))
    #expect(world.news() == ["c joined 4 by range, leads c"])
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
    _ = world.news()
    world.join("b")
    world.advance(by: .seconds(90))
    _ = world.group.heartbeat(.with { ($0.member, $0.generation) = ("new", 2) }, now: world.now)
    world.advance(by: .seconds(10))
    #expect(world.news() == ["b joined 3 by range, leads ? b"])
  }

  @Test func `Another coordinator goes on with the group as it was`() throws {
    var world = World()
    world.settle()
    world.group = try ConsumerGroup(stored: world.group.stored, now: world.now)
    #expect(world.heartbeat("a") == .none && world.heartbeat("b") == .none && world.group.state == "Stable")
    world.sync("b")
    #expect(world.news() == ["b sync: 2"])
    world.advance(by: .seconds(10))
    #expect(world.group.state == "Empty")
  }

  @Test func `Only members say how far the group has read, or anybody while there are none`() {
    var world = World()
    var request = OffsetCommitRequest()
    #expect(world.group.checkCommit(request) == .none)
    world.settle()
    #expect(world.group.checkCommit(request) == .unknownMemberID)
    (request.member, request.generation) = (world.ids["a"] ?? "", 1)
    #expect(world.group.checkCommit(request) == .none)
    request.generation = 0
    #expect(world.group.checkCommit(request) == .illegalGeneration)
  }
}
