import NIOCore
import Testing

@testable import KafkaServer

@Suite struct ClientShieldTests {
  private func time(_ milliseconds: Int64) -> NIODeadline { .uptimeNanoseconds(0) + .milliseconds(milliseconds) }

  private func admits(_ stay: inout LeaderlessStay, at now: Int64, all: Bool = false, lostAt lost: Int64 = 1) -> Bool {
    stay.admitsMetadata(listsAllTopics: all, at: time(now), lastContact: time(lost), electionTimeout: .seconds(1))
  }

  @Test func `A client that insists on metadata is sent away after two election timeouts, in each outage`() {
    var stay = LeaderlessStay()
    let first = [5_000, 6_999, 7_000].map { admits(&stay, at: $0) }
    let second = [60_000, 62_000].map { admits(&stay, at: $0, lostAt: 50_000) }
    #expect(first == [true, true, false] && second == [true, false])
  }

  @Test func `A connection stays while it looks for a transaction's coordinator, whatever it asks`() {
    var stay = LeaderlessStay()
    let before = admits(&stay, at: 5_000, all: true)
    #expect(!before)
    for now in stride(from: Int64(5_000), to: 20_000, by: 1_000) {
      stay.soughtTransactionCoordinator(at: time(now))
      let stays = admits(&stay, at: now + 999, all: true)
      #expect(stays)
    }
  }

  @Test func `A connection is closed once if its offsets do not follow within a second`() {
    var awaited = AwaitedOffsets()
    for (number, name) in ["sound", "stuck"].enumerated() {
      awaited.expect(from: .init(transactionalID: name, user: "ann"), on: number, at: time(0))
    }
    awaited.arrived(from: .init(transactionalID: "sound", user: "ann"))
    awaited.arrived(from: .init(transactionalID: "stuck", user: "bob"))
    let closed = [999, 1_000, 5_000].map { awaited.takeOverdue(at: time($0)) }
    #expect(closed == [[], [1], []])
  }
}
