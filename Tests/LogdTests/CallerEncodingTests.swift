import Authorization
import KafkaProtocol
import NIOCore
import Testing

@testable import Broker
@testable import Forwarding
@testable import KafkaServer

/// A new field of `Caller` or `Identity` fails here until each encoding carries it, or lists it as omitted.
@Suite struct CallerEncodingTests {
  enum Encoding: CaseIterable {
    case forwardingFrame, kafkaRequest, stored

    var omitted: Set<String> {
      switch self {
      // Only Kafka's clients have an ID, and their requests do not travel in these frames.
      case .forwardingFrame: ["clientID"]
      // The member has checked the certificate and the login. Kafka has no authority, and no quota goes by ID on these requests.
      case .kafkaRequest: ["certifiedFrom", "loginEnd", "authority", "clientID"]
      // The stored user outlives its connection, its login and its certificate.
      case .stored: ["certifiedFrom", "loginEnd", "authority", "clientID", "port"]
      }
    }

    func roundTrip(_ caller: Caller) throws -> Caller? {
      switch self {
      case .forwardingFrame:
        let now = NIODeadline.uptimeNanoseconds(1)
        var bytes = ByteBuffer()
        ForwardingFrame.open(1, ForwardedCall(.grpc, target: "/", caller: caller, body: nil)).write(
          to: &bytes, now: now)
        guard case .open(_, let call) = try ForwardingFrame(decoding: bytes, now: now) else { return nil }
        return call.caller
      case .kafkaRequest:
        let header = RequestHeader(api: .createTopics, version: 2, correlation: 1)
        return ForwardedRequest(header, body: ByteBuffer(), from: caller, on: "plain").caller
      case .stored: return caller.stored.flatMap(Caller.init(stored:))
      }
    }
  }

  private func fields(of caller: Caller) throws -> [String: String] {
    let identity = try #require(caller.identity)
    let children = Array(Mirror(reflecting: caller).children) + Array(Mirror(reflecting: identity).children)
    var fields = Dictionary(uniqueKeysWithValues: children.map { ($0.label ?? "", "\($0.value)") })
    fields["identity"] = nil
    fields["address"] = caller.address?.ipAddress ?? ""
    fields["port"] = "\(caller.address?.port ?? 0)"
    return fields
  }

  private func differences(_ one: Caller, _ other: Caller) throws -> Set<String> {
    let others = try fields(of: other)
    return Set(try fields(of: one).filter { others[$0.key] != $0.value }.keys)
  }

  @Test(arguments: Encoding.allCases)
  func `An encoding carries each field of a caller, or is known to omit it`(encoding: Encoding) throws {
    var caller = Caller(
      identity: Identity(subject: Subject("änn"), profile: .admin),
      address: try SocketAddress(ipAddress: "2001:db8::1", port: 7), authority: "log", clientID: "till")
    caller.loginEnd = .uptimeNanoseconds(9)
    caller.identity?.certifiedFrom = 5
    caller.identity?.certificateSubject = "CN=änn"
    caller.identity?.javaSubject = "CN=änn,O=x"
    let plain = Caller(identity: Identity(subject: Subject("bob"), profile: .client), address: nil)
    try #require(try differences(caller, plain) == Set(fields(of: caller).keys), "give the new field a value above")

    let decoded = try #require(try encoding.roundTrip(caller))
    #expect(try differences(caller, decoded) == encoding.omitted)
  }
}
