import Basics
import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import Raft
import Testing

@testable import KafkaServer

/// The forms in which members tell each other of their listeners.
@Suite struct ListenerWireTests {
  private let usual = ListenerSecurity(usesTLS: true, logins: [.certificate, .password])

  @Test func `Tags keep the earlier form for the default listener, and leave out the member's own host`() {
    let addresses = [
      "default": HostPort(host: "h", port: 1), "a": HostPort(host: "h", port: 2), "b": HostPort(host: "::1", port: 3),
    ]
    let advertisement = KafkaAdvertisement(listeners: addresses, rack: "r")
    let tags = ListenerTags.tags(advertisement, rpcHost: "h")
    #expect(tags == ["kafka": "h:1", "listeners": "a=2,b=[::1]:3", "rack": "r"])
    #expect(ListenerTags.advertisement(in: tags.merging(["rpc_addr": "h:8400"]) { $1 }) == advertisement)
    #expect(ListenerTags.essential(of: tags) == ["kafka": "h:1", "rack": "r"])
    let single = KafkaAdvertisement(listeners: addresses.filter { $0.key == "default" })
    #expect(ListenerTags.tags(single, rpcHost: "h") == ["kafka": "h:1"])
    let none = KafkaAdvertisement(listeners: [:])
    #expect(ListenerTags.advertisement(in: ListenerTags.tags(none, rpcHost: "h")) == none)
  }

  @Test func `A restarting member keeps the listeners in its tags until it tells others`() {
    let addresses = KafkaAddresses()
    func peer(_ name: String) -> Peer { Peer(id: NodeID(name), incarnation: LogIncarnation(high: 0, low: 1)) }
    func hear(_ tags: [String: [String: String]]) { addresses.hear(tags.map { (peer($0.key), true, $0.value) }) }
    addresses.expect([], connected: ["a", "old", "silent"].map(peer))
    for name in ["a", "old", "silent"] { addresses.note(.inGossip, of: name) }
    hear(["a": ["listeners": "plain=h:1"], "old": ["kafka": "h:2"], "silent": [:]])
    hear(["a": [:]])
    #expect(addresses.nodes(lacking: "plain") == ["old"])
    hear(["a": ["kafka": "h:3"]])
    #expect(addresses.nodes(lacking: "plain") == ["a", "old"])
  }

  @Test func `Only the external listener with the usual security goes unnamed through a tunnel`() {
    let open = ListenerSecurity(usesTLS: true, logins: [.anonymous])
    let targets = [("external", usual), ("external", open), ("other", usual)].map {
      TunnelTarget(listener: $0, security: $1)
    }
    #expect(targets.map { $0.text(usual: usual) == nil } == [true, false, false])
    for target in targets { #expect(TunnelTarget(target.text(usual: usual), usual: usual) == target) }
    for text in ["", "a", "a,tls=maybe,login=none"] { #expect(TunnelTarget(text, usual: usual) == nil) }
  }

  @Test func `A tunnel has only the logins that both members accept`() throws {
    func narrowed(_ text: Substring) throws -> ListenerSecurity? { usual.narrowed(by: try #require(.init(text))) }
    #expect(try narrowed("tls=true,login=password+token+kerberos")?.logins == [.password])
    #expect(try narrowed("tls=true,login=none") == nil)
    #expect(try narrowed("tls=false,login=password") == nil)
  }

  @Test(arguments: [("default", true), ("external", true), ("plain", false)])
  func `A forwarded request has the earlier form only if that implies its listener`(name: String, isEarlier: Bool) {
    let header = RequestHeader(api: .createTopics, version: 2, correlation: 1)
    let body = ByteBuffer(string: "body")
    var request = ForwardedRequest(header, body: body, from: Caller(identity: nil, address: nil), on: name)
    #expect((request.api == header.api) == isEarlier)
    #expect(request.contents?.api == Int32(header.api))
    #expect(request.contents?.body == body && request.contents?.listener == name)
    request.body = ByteBuffer(bytes: request.body.readableBytesView.prefix(5))
    #expect((request.contents != nil) == isEarlier)
  }
}
