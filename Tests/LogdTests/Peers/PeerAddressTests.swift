import Testing

@testable import Logd
@testable import Peers
@testable import Raft
@testable import ReplicaInterface

@Suite("Peers: where members are")
struct PeerAddressTests {
  @Test("the newest word is tried first, then each in turn; a way that works is left only when the log says so")
  func turns() {
    var addresses = PeerAddresses(registered: "old:1")
    func report(_ address: String?, isReached: Bool = false) -> Bool { addresses.report(address, isReached: isReached) }
    func register(_ address: String) -> Bool { addresses.register(address) }
    #expect(addresses.current == "old:1")
    addresses.failed()
    #expect(addresses.current == "old:1")
    #expect(report("new:1"))
    #expect(addresses.current == "new:1")
    #expect(!report("new:1"), "known")
    addresses.failed()
    #expect(addresses.current == "old:1")
    addresses.failed()
    #expect(addresses.current == "new:1")
    // Reached there: what the log says later changes nothing.
    #expect(!register("new:1") && addresses.current == "new:1")
    #expect(!report("lie:1", isReached: true) && addresses.current == "new:1")
    #expect(!report(nil, isReached: true) && addresses.current == "new:1")
    #expect(register("third:1") && addresses.current == "third:1")
    #expect(PeerAddresses(registered: "old:1", reported: "new:1").current == "new:1")
  }

  @Test("a node looks for its twin where the log has it, when that is not where it is")
  func twinSearch() {
    let own = PeerIdentity(peer: PeerSamples.peer("a"), clusterID: "c", address: "a:2")
    var search = TwinSearch()
    func update(_ members: [Member]) -> Bool { search.update(members: members, own: own) }
    let others = [PeerSamples.member("b"), PeerSamples.member("a", life: 2, at: "a:1")]
    #expect(!update(others) && search.address == nil)
    #expect(!update(others + [PeerSamples.member("c", at: "a:2")]))
    #expect(!update([PeerSamples.member("a", at: "a:2")]) && search.address == nil)
    #expect(update([PeerSamples.member("a", at: "a:1")]) && search.address == "a:1")
    #expect(!update([PeerSamples.member("a", at: "a:1")]))

    func judge(_ refusal: HelloRefusal, _ peer: Peer?) -> TwinSearch.Finding {
      search.judge(refusal, by: peer, own: own)
    }
    #expect(judge(.otherNode, PeerSamples.peer("b")) == .nobody)
    #expect(judge(.version, nil) == .nobody)
    #expect(judge(.sameName, PeerSamples.peer("a", life: 2)) == .nobody, "another disk is another member")
    #expect(judge(.sameName, own.peer) == .twin)
    // It is reached by both addresses.
    var hello = PeerSamples.hello(from: own.peer, to: own.peer)
    let isTwins = search.heard(hello, own: own)
    hello.address = own.address
    let isOwn = search.heard(hello, own: own)
    #expect(!isTwins && isOwn)
    #expect(judge(.sameName, own.peer) == .oneself)
    #expect(update([PeerSamples.member("a", at: "a:2")]) && search.address == nil)
  }
}
