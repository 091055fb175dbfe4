import LogFormat
import Testing

@testable import Broker
@testable import ReplicaInterface
@testable import ReplicatedState

@Suite struct GroupChargesTests {
  private struct Leader {
    var table = GroupTable()
    var charges = GroupCharges()

    init(groups: Int) {
      for number in 0..<groups { change("g\(number)", .offsets([.log: .init(offset: 1)])) }
      repeat { count() } while charges.isSweeping
    }

    mutating func change(_ name: String, _ change: GroupChange) {
      table.apply(GroupChanges([(name, change)]), at: Timestamp(microseconds: 0))
    }

    /// Returns how many groups it has looked at.
    @discardableResult
    mutating func count(held: [String: Int] = [:]) -> Int {
      var looks = 0
      charges.count(table, TransactionTable()) { name in
        looks += 1
        return held[name] ?? 0
      }
      return looks
    }

    var isExact: Bool { charges.usage.total(in: .log) == table.byteCount }
  }

  @Test func `A count looks only at the groups that have changed`() {
    var leader = Leader(groups: 3000)
    #expect(leader.count() == 0)
    let commit = GroupChange.offsets([.log: .init(offset: 1)])
    leader.charges.add(leader.table.growth(by: commit, of: "new"), in: .log, to: "new", by: nil)
    leader.change("new", commit)
    #expect(leader.isExact)
    leader.charges.noteChange(of: "g7")
    leader.change("g7", .delete)
    #expect(leader.count() == 2)
    #expect(leader.isExact)
  }

  @Test(arguments: [false, true])
  func `Changes that nobody has noted, and other teams, are found in steps`(changesTeams: Bool) {
    var leader = Leader(groups: 3000)
    if changesTeams {
      leader.charges.setLimits(UsageLimits(topics: ["g*": .init()]))
    } else {
      leader.change("g7", .delete)
      leader.change("copied", .offsets([.log: .init(offset: 1)]))
    }
    repeat { #expect(leader.count() <= GroupCharges.groupsPerStep) } while leader.charges.isSweeping
    let team: GroupUsage.Team = changesTeams ? .named(.topics("g*")) : .anonymous
    #expect(leader.charges.usage.used[.log] == [team: leader.table.byteCount])
    #expect(leader.count() == 0)
  }

  @Test func `A count forgets the owners of groups that are gone`() {
    var leader = Leader(groups: 1)
    for (name, owner) in [("g0", "ann"), ("forming", "ann"), ("gone", "bob")] {
      leader.charges.usage.owners[name] = owner
      leader.charges.add(5, in: .memory, to: name, by: nil)
    }
    leader.count(held: ["forming": 9])
    let ann = GroupUsage.Team.named(.user("ann"))
    #expect(leader.charges.usage.owners["gone"] == nil)
    #expect(leader.charges.usage.used == [.log: [ann: leader.table.byteCount], .memory: [ann: 9]])
  }
}
