import Authorization
import Basics
import Broker
import LogFormat
import NIOCore
import RPCServer
import ReplicaInterface
import Testing
import Transport

@testable import Forwarding
@testable import GRPCServices

@Suite struct ForwardingValueTests {
  private let now = NIODeadline.uptimeNanoseconds(1 << 40)

  @Test func `A call waits for an election, but not on a member that is cut off or in no cluster`() {
    let route = LeaderRoute(electionTimeout: .seconds(1))
    func decide(
      leaderless: TimeAmount? = nil, knowsMembers: Bool = true, leads: Bool = false, takesWrites: Bool = false
    ) -> LeaderRoute.Decision {
      let status = LeaderStatus(term: Term(3), leaderlessSince: leaderless.map { now - $0 }, knowsMembers: knowsMembers)
      return route.decide(status, leads: leads, takesWrites: takesWrites, at: now)
    }
    #expect(decide() == .leader(Term(3)))
    #expect(decide(leads: true, takesWrites: true) == .here)
    #expect(decide(leads: true) == .wait)
    #expect(decide(leaderless: .seconds(3)) == .wait)
    #expect(decide(leaderless: .seconds(4)) == .here)
    #expect(decide(leaderless: .zero, knowsMembers: false) == .here)
  }

  @Test func `A setback lasts for a while, and not into the next term`() {
    var route = LeaderRoute(electionTimeout: .seconds(1))
    func decide(_ term: UInt64, after time: TimeAmount) -> LeaderRoute.Decision {
      route.decide(LeaderStatus(term: Term(term), knowsMembers: true), leads: false, takesWrites: false, at: now + time)
    }
    route.noteUnavailable(in: Term(3), at: now)
    #expect([decide(3, after: .zero), decide(3, after: .seconds(1))] == [.wait, .leader(Term(3))])
    route.noteRefusal(in: Term(3), at: now - .milliseconds(60))
    #expect(decide(3, after: .zero) == .leader(Term(3)))
    route.noteRefusal(in: Term(3), at: now)
    #expect([decide(3, after: .seconds(1)), decide(3, after: .seconds(4))] == [.here, .leader(Term(3))])
    #expect(decide(4, after: .zero) == .leader(Term(4)))
  }

  @Test func `One user cannot take all of the budget`() {
    var budget = ForwardingBudget(capacity: 100)
    let users = ["ann", "bob"].map { ConnectionTable.Owner(user: $0, address: "", port: .rpc) }
    let taken = users.map { user in (0..<100).count { _ in budget.reserve(1, for: user) } }
    #expect(taken == [80, 16])
    for (user, bytes) in zip(users, taken) { budget.release(bytes, of: user) }
    #expect(budget.bytes == 0)
  }

  private func opening() throws -> (call: ForwardedCall, frame: ByteBuffer) {
    var identity = try #require(Identity(subject: Subject("änn"), profile: .client))
    identity.certifiedFrom = 5
    identity.certificateSubject = "CN=änn"
    identity.javaSubject = "CN=änn,O=x"
    var caller = Caller(
      identity: identity, address: try SocketAddress(ipAddress: "2001:db8::1", port: 7), authority: "log")
    caller.loginEnd = now + .seconds(9)
    var call = ForwardedCall(.http, target: "POST /", caller: caller, body: ByteBuffer(string: "{}"))
    call.deadline = now + .seconds(2)
    call.traceParent = "parent"
    var frame = ByteBuffer()
    ForwardingFrame.open(8, call).write(to: &frame, now: now)
    return (call, frame)
  }

  @Test func `The leader learns the whole caller, with deadlines on its own clock`() throws {
    let (sent, frame) = try opening()
    let later = now + .hours(1)
    guard case .open(8, let call) = try ForwardingFrame(decoding: frame, now: later) else {
      throw ForwardingViolation("no call")
    }
    #expect(call.caller.identity == sent.caller.identity && call.caller.address == sent.caller.address)
    #expect(call.caller.authority == "log" && call.target == "POST /" && call.body == sent.body && call.api == .http)
    #expect(call.deadline == later + .seconds(2) && call.caller.loginEnd == later + .seconds(9))
    #expect(call.traceParent == "parent" && call.traceState == nil)
  }

  @Test func `A frame that is cut short is refused, and no changed byte stops the process`() throws {
    let frame = try opening().frame
    for length in 0..<frame.readableBytes - "{}".utf8.count {
      let short = try #require(frame.getSlice(at: 0, length: length))
      #expect(throws: ForwardingViolation.self) { try ForwardingFrame(decoding: short, now: now) }
      for byte: UInt8 in [0, 1, 3, 0x7F, 0x80, 0xFF] {
        var changed = frame
        changed.setInteger(byte, at: length)
        _ = try? ForwardingFrame(decoding: changed, now: now)
      }
    }
  }

  @Test func `Both ends of a stream count a message alike`() {
    #expect(RemoteCall.cost(of: ByteBuffer()) == ForwardedCall.messageOverheadBytes)
  }

  @Test func `Every method is forwarded, or known to be any member's`() {
    let local: Set<Substring> = [
      "Consume", "ConsumeStream", "FindOffset", "GetServers", "GetStatus", "Bootstrap", "Join", "Recover", "GetLimits",
      "OverrideFile", "ListTopics", "ListDeletedTopics", "DescribeTopicConfig", "ExplainRetention",
      "ForwardKafkaRequest", "ListAcls",
      "ListUsers", "ListQuotas", "CheckAccess", "GetFiles", "ReadFile", "VerifyFile", "VerifyEntries", "ReadLog",
      "ExchangeRetentionNote", "Check", "Watch", "ServerReflectionInfo", "Get", "Relay",
    ]
    let all = Set(MethodPermissions.all.paths)
    #expect(LeaderMethods.paths.isSubset(of: all))
    #expect(Set(all.subtracting(LeaderMethods.paths).compactMap { $0.split(separator: "/").last }) == local)
  }

  @Test(arguments: [([1, 1, 1], true), ([1, 1, 2], false), ([1], false), ([], false)])
  func `Members share an address only if all of several have it`(ports: [Int], isShared: Bool) {
    let members = ports.enumerated().map { ("log-\($0)", HostPort(host: "kafka", port: $1)) }
    #expect((ClientAddressBook(members: Dictionary(uniqueKeysWithValues: members)).sharedAddress != nil) == isShared)
  }
}
