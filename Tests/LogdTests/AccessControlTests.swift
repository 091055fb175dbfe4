import Authorization
import Certificates
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Logging
import NIOCore
import NIOPosix
import RPCServer
import Testing

@testable import Broker
@testable import GRPCServices
@testable import Logd

@Suite("Access control of gRPC", .timeLimit(.minutes(5)))
struct AccessControlTests {
  private struct NoBytes: MessageSerializer, MessageDeserializer {
    func serialize<Bytes: GRPCContiguousBytes>(_ message: [UInt8]) throws -> Bytes { Bytes(message) }
    func deserialize<Bytes: GRPCContiguousBytes>(_ bytes: Bytes) throws -> [UInt8] { [] }
  }

  /// Returns the error codes of calls by somebody who has a certificate, where there are no rules; nil: the method
  /// answered.
  private func codes(of calls: [MethodDescriptor], on methods: [String]) async throws -> [RPCError.Code?] {
    let access = AccessControl(policy: nil, subject: .commonName, logger: .silent)
    let identity = try #require(Identity(subject: Subject("alice"), profile: .client))
    var limits = RPCServer.Configuration.defaults
    limits.listenAddresses = [.init(host: "127.0.0.1", port: 0)]
    let server = RPCServer(
      configuration: limits, router: RPCRouter(methods.map { .unary($0) { $1.respond($0) } }),
      interceptors: Gate(access: access).interceptors, eventLoopGroup: MultiThreadedEventLoopGroup.singleton,
      logger: .silent)
    let address = try await server.start { try $0.attach(to: $1) { Principal(identity: identity) } }.first
    let transport = try HTTP2ClientTransport.Posix(
      target: .ipv4(address: "127.0.0.1", port: try #require(address?.port)), transportSecurity: .plaintext)
    let codes = try await withGRPCClient(transport: transport) { client in
      var codes: [RPCError.Code?] = []
      for call in calls {
        codes.append(
          try await client.unary(
            request: ClientRequest(message: []), descriptor: call, serializer: NoBytes(), deserializer: NoBytes(),
            options: .defaults
          ) { response in
            if case .failure(let error) = response.accepted { error.code } else { nil }
          })
      }
      return codes
    }
    try await server.shutdown(deadline: .now())
    return codes
  }

  @Test("a method that does not exist is UNIMPLEMENTED; one that exists is closed without a rule, or without an entry")
  func unknownMethods() async throws {
    let service = "log.v1.Log"
    let codes = try await codes(
      of: ["Nothing", "New", "Produce", "GetServers"].map {
        MethodDescriptor(fullyQualifiedService: service, method: $0)
      },
      on: ["/\(service)/New", "/\(service)/Produce", "/\(service)/GetServers"])
    #expect(codes == [.unimplemented, .permissionDenied, .permissionDenied, nil])
  }
}
