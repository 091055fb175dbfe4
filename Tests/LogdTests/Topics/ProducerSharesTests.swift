import LogFormat
import ReplicatedState
import Testing

@testable import Broker
@testable import Logd
@testable import ReplicaInterface
@testable import Replication

@Suite struct ProducerSharesTests {
  private static func pair(_ producer: Int, _ partition: UInt32) -> ProducerShares.Pair {
    .init(producer: Int64(producer), partition: PartitionNumber(partition))
  }

  /// - Returns: how many pairs the team got of as many as it can ask for.
  private func fill(_ shares: inout ProducerShares, _ team: UInt32) -> Int {
    (0..<600).count { shares.reserve(Self.pair($0, team), for: .user("\(team)")) }
  }

  @Test func `Each team leaves an eighth to the others, and together they never exceed the table`() {
    var shares = ProducerShares(capacity: 512)
    let reserved = (1...5).map { fill(&shares, $0) }
    #expect(reserved == [448, 56, 7, 1, 0] && shares.count == 512)
  }

  @Test func `A team keeps the pairs that it has, and gets more once some are released`() {
    var shares = ProducerShares(capacity: 512)
    let reserved = [1, 2, 1].map { fill(&shares, $0) }
    #expect(reserved == [448, 56, 448])
    shares.release { $0.partition == PartitionNumber(1) }
    #expect(shares.counts == [.user("2"): 56])
    #expect(fill(&shares, 2) == 448)
  }

  @Test func `Pairs of an earlier leader count, even beyond a share`() {
    var shares = ProducerShares(capacity: 512)
    for producer in 0..<500 { shares.adopt(Self.pair(producer, 1), for: .user("1")) }
    let reserved = [1, 2].map { fill(&shares, $0) }
    #expect(reserved == [500, 11])
  }

  @Test func `A team is the narrowest entry of the limits, or else the user, or else the topic`() {
    let limits = UsageLimits(topics: ["*": .init(), "shop.*": .init(), "shop.eu.*": .init(), "shop.eu.vat": .init()])
    let teams = ["shop.orders", "shop.eu.orders", "shop.eu.vat", "audit"].map {
      ProducerShares.team(of: $0, user: "ann", lookup: limits.team)
    }
    #expect(teams == [.topics("shop.*"), .topics("shop.eu.*"), .topics("shop.eu.vat"), .user("ann")])
    #expect(ProducerShares.team(of: "audit", user: nil, lookup: nil) == .topics("audit"))
    #expect(ProducerShares.team(of: "audit", user: "ann", lookup: nil) == .user("ann"))
  }
}
