import NIOCore
import Testing

@testable import KafkaServer

@Suite struct LeaderContactTests {
  private func contact(_ milliseconds: Int64?, unconfirmed: Int64 = 0, knowsMembers: Bool = true) -> LeaderContact {
    LeaderContact(
      leaderless: milliseconds.map { .milliseconds($0) }, unconfirmed: .milliseconds(unconfirmed),
      knowsMembers: knowsMembers, electionTimeout: .seconds(1))
  }

  @Test func `Clients stay through an election, and are sent away after an election timeout`() {
    #expect([nil, 0, 999, 1000].map { contact($0) } == [.led, .electing, .electing, .lost])
  }

  @Test func `Clients are sent away when no quorum has confirmed a read for two timeouts, even if a leader is heard`() {
    #expect([1999, 2000].map { contact(nil, unconfirmed: $0) } == [.led, .lost])
    #expect([1999, 2000].map { contact(0, unconfirmed: $0) } == [.electing, .lost])
  }

  @Test func `A node that is in no cluster sends them away at once`() {
    #expect(contact(0, knowsMembers: false) == .lost && contact(nil, knowsMembers: false) == .lost)
  }
}
