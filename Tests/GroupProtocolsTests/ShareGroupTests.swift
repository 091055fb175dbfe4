import KafkaProtocol
import LogFormat
import NIOCore
import Testing

@testable import GroupProtocols
@testable import ReplicatedState

@Suite struct ShareGroupTests {
  private static func request(_ member: String, _ epoch: Int32, _ topics: [String]?) -> ShareGroup.Request {
    .with { ($0.group, $0.member, $0.epoch, $0.topics) = ("g", member, epoch, topics?.map { Text($0) }) }
  }

  /// A coordinator with the topic `a` of four partitions.
  private final class World {
    var group = ShareGroup()
    var settings = GroupSettings()
    var isFull = false
    private var table = TopicTable()
    private var now = NIODeadline.uptimeNanoseconds(0)

    init() throws { try create("a", 4) }

    func create(_ name: String, _ partitions: Int) throws {
      let id = TopicID(high: 7, low: UInt64(table.nextNumber.rawValue))
      table.apply(.create(id: id, name: try TopicName(name), partitions: partitions, settings: .init()))
    }

    func wait(_ seconds: Int64) {
      now = now + .seconds(seconds)
      group.expire(at: now)
    }

    func send(_ member: String, _ epoch: Int32, _ topics: [String]? = nil) -> ShareGroup.Request.Response {
      group.heartbeat(
        request(member, epoch, topics), client: "c", host: "/h", GroupTopics(table: table), settings, now: now
      ) {
        _ in isFull ? "full" : nil
      }
    }

    /// Returns the epoch, and the number of partitions of each topic if they are sent.
    func beat(_ member: String, _ epoch: Int32, _ topics: [String]? = nil) -> String {
      let response = send(member, epoch, topics)
      guard response.error == .none else { return "error \(response.error.rawValue)" }
      guard let assignment = response.assignment else { return "\(response.epoch)" }
      return "\(response.epoch): \(assignment.map(\.partitions.count))"
    }
  }

  @Test func `Every member gets every partition, and no member disturbs another`() throws {
    let world = try World()
    try world.create("b", 1)
    let (unknown, fenced) = ("error 25", "error 110")
    let steps: [(member: String, epoch: Int32, topics: [String]?, answer: String)] = [
      ("x", 2, nil, unknown), ("x", -1, nil, unknown), ("x", 0, ["a"], "2: [4]"), ("x", 2, nil, "2"),
      ("y", 0, ["b", "a", "a", "missing"], "3: [4, 1]"), ("x", 2, nil, "2"), ("x", 2, ["a"], "2: [4]"),
      ("x", 3, nil, fenced), ("x", 1, nil, fenced), ("x", 0, ["a"], "2: [4]"), ("x", 2, ["b"], "4: [1]"),
      ("x", 4, [], "5: []"), ("x", 2, nil, fenced), ("x", -1, nil, "-1"), ("x", 5, nil, unknown), ("y", 3, nil, "3"),
    ]
    for step in steps { #expect(world.beat(step.member, step.epoch, step.topics) == step.answer, "\(step)") }
  }

  @Test func `A new topic reaches a member even if answers are lost`() throws {
    let world = try World()
    #expect(world.beat("x", 0, ["b", "c"]) == "2: []")
    try world.create("b", 1)
    #expect(world.beat("x", 2) == "3: [1]")
    try world.create("c", 2)
    #expect(world.beat("x", 2) == "4: [1, 2]")
    #expect(world.beat("x", 2) == "4: [1, 2]")
    #expect(world.beat("x", 4) == "4")
  }

  @Test func `A silent member is removed after the group's timeout, and its bytes are freed`() throws {
    let world = try World()
    world.settings = GroupSettings(["share.session.timeout.ms": "3000", "share.heartbeat.interval.ms": "700"])
    for member in ["x", "y"] { #expect(world.send(member, 0, ["a"]).intervalMilliseconds == 700) }
    world.wait(2)
    #expect(world.beat("y", 3, ["a", "b"]) == "4: [4]")
    world.wait(1)
    #expect(world.group.description(named: "g").members.map(\.id) == ["y"])
    world.wait(2)
    #expect(world.group.state == "Empty")
    #expect(world.group.byteCount == 0)
  }

  @Test func `At the limit nothing grows, and members go on`() throws {
    let world = try World()
    #expect(world.beat("x", 0, ["a"]) == "2: [4]")
    world.isFull = true
    let before = world.group.description(named: "g")
    #expect(world.send("y", 0, ["a"]).error == .groupMaxSizeReached)
    #expect(world.send("x", 2, ["a", "b"]).error == .coordinatorNotAvailable)
    #expect(world.beat("x", 2) == "2")
    #expect(world.group.description(named: "g") == before)
  }

  @Test func `Requests that no client sends are refused`() {
    let (longest, most) = (String(repeating: "m", count: 36), (0..<ShareGroup.maximumTopics).map { "t\($0)" })
    #expect(ShareGroup.refusal(of: Self.request(longest, 0, most)) == nil)
    let wrong: [(String, Int32, [String]?)] = [
      ("", 0, ["a"]), (longest + "m", 0, ["a"]), ("x", -2, nil), ("x", 0, nil), ("x", 0, []), ("x", 1, most + ["a"]),
    ]
    for (member, epoch, topics) in wrong {
      #expect(ShareGroup.refusal(of: Self.request(member, epoch, topics))?.error == .invalidRequest)
    }
  }
}
