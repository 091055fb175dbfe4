import LogFormat
import ReplicatedState
import Testing

@testable import Broker
@testable import ReplicaInterface

@Suite struct GroupUsageTests {
  private let limits = UsageLimits(topics: ["*": .init(), "shop.*": .init(), "shop.eu.*": .init(), "bank": .init()])

  @Test(
    arguments: [
      ("shop.till", "ann", "topics shop.*"), ("shop.eu.till", nil, "topics shop.eu.*"), ("bank", "ann", "topic bank"),
      ("banks", "ann", "user ann"),
      ("bobs", "ann", "user bob"), ("other", nil, "anonymous"),
    ] as [(String, String?, String)])
  func `A group is of the team whose pattern it matches, or else of its owner`(
    group: String, user: String?, team: String
  ) {
    var usage = GroupUsage()
    usage.limits = limits
    usage.owners["bobs"] = "bob"
    #expect("\(usage.team(of: group, user: user))" == team)
  }

  @Test(arguments: [(256, 8), (592, 32), (1024, 64)])
  func `The memory for members follows the node's limit, and the table does not`(limit: Int, mebibytes: Int) {
    var usage = GroupUsage()
    usage.tableBytes = 32 << 20
    usage.memory = MemoryShare(limitBytes: limit << 20)
    #expect([.memory, .workers, .log].map { usage.capacity(of: $0) } == [mebibytes << 20, mebibytes << 20, 32 << 20])
  }

  @Test func `Another spelling of a name does not use a team's share`() {
    var usage = GroupUsage()
    usage.limits = UsageLimits(topics: ["K": .init(), "shop.*": .init()])
    #expect(usage.team(of: "\u{212A}", user: "ann") == .named(.user("ann")))
    #expect(usage.team(of: "shop.caf\u{E9}") == .named(.topics("shop.*")))
    #expect(usage.team(of: "g", user: "zo\u{EB}") != usage.team(of: "g", user: "zoe\u{308}"))
  }

  @Test(arguments: GroupUsage.Store.allCases)
  func `A team that takes all it can leaves space for its own groups and for other teams`(store: GroupUsage.Store) {
    var usage = GroupUsage()
    let step = usage.capacity(of: store) / 1000
    func fill(_ user: String, isNewGroup: Bool) -> Int {
      var steps = 0
      while usage.refusal(of: step, in: store, for: .named(.user(user)), isNewGroup: isNewGroup) == nil {
        usage.adjust(by: step, in: store, for: .named(.user(user)))
        steps += 1
      }
      return steps
    }
    #expect([fill("ann", isNewGroup: true), fill("ann", isNewGroup: false)] == [750, 50])
    #expect([fill("bob", isNewGroup: false), fill("eve", isNewGroup: false)] == [160, 32])
    // Over its share now, but it may still commit what takes no more space.
    #expect(usage.refusal(of: 0, in: store, for: .named(.user("ann")), isNewGroup: false) == nil)
  }

  @Test func `Without logins and limits the groups have the whole table`() {
    var usage = GroupUsage()
    #expect(usage.share(of: .anonymous, in: .log) == StateLimits.version2.groupBytes)
    usage.limits = limits
    #expect(usage.share(of: .anonymous, in: .log) == StateLimits.version2.groupBytes / 5 * 4)
  }
}
