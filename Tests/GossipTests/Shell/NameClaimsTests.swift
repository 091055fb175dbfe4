import NIOCore
import Testing

@testable import Gossip

@Suite struct NameClaimsTests {
  @Test("a claim to a name is told at once, and called a second node only when it lasts")
  func lasting() {
    var claims = NameClaims()
    let start = NIODeadline.now()
    #expect(claims.hear("a", at: start) == .new)
    #expect(claims.hear("a", at: start + .seconds(30)) == nil)
    #expect(claims.hear("b", at: start + .seconds(30)) == .new)
    #expect(claims.hear("a", at: start + NameClaims.gracePeriod) == .lasting)
    #expect(claims.hear("b", at: start + NameClaims.gracePeriod) == nil)
    #expect(claims.hear("a", at: start + NameClaims.gracePeriod + NameClaims.memory) == .new)
  }

  @Test("a stranger with many names costs no memory")
  func bounded() {
    var claims = NameClaims()
    let reports = (0..<1000).map { claims.hear(MemberName("\($0)"), at: .uptimeNanoseconds(1)) }
    #expect(reports.count { $0 == .new } == 64)
  }
}
