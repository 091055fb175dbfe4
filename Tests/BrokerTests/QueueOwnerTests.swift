import Authorization
import Testing

@testable import Broker

@Suite struct QueueOwnerTests {
  @Test("only an administrator can charge a queue to its owner's team")
  func team() {
    func team(_ profile: Identity.Profile, _ owner: String) -> String? {
      Caller(identity: Identity(subject: Subject("ann"), profile: profile), address: nil).team(ofQueueOwner: owner)
    }
    #expect(team(.admin, "ProgLogQueue shop/mail, whenDeleted: Delete in a/b") == "ProgLogQueue shop")
    #expect(team(.client, "ProgLogQueue shop/mail") == nil)
    for owner in ["", "terraform", "/mail"] { #expect(team(.admin, owner) == nil) }
  }
}
