import Authorization
import Certificates
import FoundationEssentials
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import LogFormat
import Logging
import NIOCore
import ProgLogAPI
import RPCServer
import SwiftProtobuf
import TestSupport
import Testing

@testable import Broker
@testable import GRPCServices
@testable import Logd
@testable import Replication

@Suite("Streams of a user whose right is withdrawn", .timeLimit(.minutes(5)))
struct WithdrawnRightTests {
  private typealias Client = GRPCClient<HTTP2ClientTransport.Posix>

  private static let model = """
    [request_definition]
    r = sub, obj, act
    [policy_definition]
    p = sub, obj, act
    [policy_effect]
    e = some(where (p.eft == allow))
    [matchers]
    m = r.sub == p.sub && r.obj == p.obj && r.act == p.act

    """

  private static func policy(in directory: TemporaryDirectory) throws -> (ReloadablePolicy, PolicyFiles) {
    let files = PolicyFiles(modelPath: directory.file("model.conf"), policyPath: directory.file("policy.csv"))
    try model.write(toFile: files.modelPath, atomically: true, encoding: .utf8)
    try "p, ann, *, produce\np, ann, *, consume\n".write(toFile: files.policyPath, atomically: true, encoding: .utf8)
    return (try ReloadablePolicy(files), files)
  }

  /// Ann may produce and consume until `body` calls its second argument with the one action that she keeps.
  private func expectDenial(
    _ body: (Client, _ keepOnly: @escaping @Sendable (String) throws -> Void) async throws -> Void
  ) async throws {
    let directory = try TemporaryDirectory()
    let (policy, files) = try Self.policy(in: directory)
    let control = AccessControl(policy: policy, subject: .commonName, logger: .silent)
    let identity = try #require(Identity(subject: Subject("ann"), profile: .client))
    try await ReplicaTests().withReplica { replica in
      let gate = Gate(access: control)
      let broker = try await replica.eventLoop.submit {
        Broker(log: replica, cluster: replica, gate: gate, logger: .silent)
      }.get()
      let log = LogService(catalog: broker.catalog, appender: broker.appender, gate: gate) { [] }
      let topics = TopicService(broker: broker)
      var limits = RPCServer.Configuration.defaults
      limits.listenAddresses = [.init(host: "127.0.0.1", port: 0)]
      let server = RPCServer(
        configuration: limits, router: RPCRouter(log.methods + topics.methods),
        interceptors: gate.interceptors,
        eventLoopGroup: replica.eventLoop, logger: .silent)
      let address = try await server.start { try $0.attach(to: $1) { Principal(identity: identity) } }.first
      let transport = try HTTP2ClientTransport.Posix(
        target: .ipv4(address: "127.0.0.1", port: try #require(address?.port)), transportSecurity: .plaintext)
      let code = try await withGRPCClient(transport: transport) { client -> RPCError.Code? in
        do {
          try await body(client) { action in
            try "p, ann, *, \(action)\n".write(toFile: files.policyPath, atomically: true, encoding: .utf8)
            _ = policy.reload()
          }
          return nil
        } catch let error as RPCError { return error.code }
      }
      #expect(code == .permissionDenied)
      try await server.shutdown(deadline: .now())
    }
    withExtendedLifetime(directory) {}
  }

  private static let record = Log_V1_ProduceRequest.with { $0.record.value = Data([7]) }

  @Test("a consumer gets no later record", arguments: ["log.v1", "log.v2"])
  func consumer(api: String) async throws {
    try await expectDenial { client, keepOnly in
      let log = Log_V1_Log.Client(wrapping: client)
      @Sendable func follow<Message>(_ response: StreamingClientResponse<Message>) async throws {
        var messages = response.messages.makeAsyncIterator()
        #expect(try await messages.next() != nil)
        try keepOnly("produce")
        _ = try await log.produce(Self.record)
        _ = try await messages.next()
      }
      _ = try await log.produce(Self.record)
      if api == "log.v1" {
        try await log.consumeStream(Log_V1_ConsumeRequest()) { try await follow($0) }
      } else {
        let request = Log_V2_ConsumeRequest.with { $0.topic = "log" }
        try await Log_V2_Log.Client(wrapping: client).consumeStream(request) { try await follow($0) }
      }
    }
  }

  @Test("a read that waits gets no record that is written after the denial")
  func longPoll() async throws {
    let directory = try TemporaryDirectory()
    let (policy, files) = try Self.policy(in: directory)
    let caller = Caller(identity: Identity(subject: Subject("ann"), profile: .client), address: nil)
    try await ReplicaTests().withReplica { replica in
      let gate = Gate(access: AccessControl(policy: policy, subject: .commonName, logger: .silent))
      let isDenied = replica.eventLoop.makePromise(of: Bool.self)
      try await replica.eventLoop.submit {
        let partition = Broker(log: replica, cluster: replica, gate: gate, logger: .silent).catalog.logPartition
        let session = try ReadSession(partition, of: "log", atEnd: .wait(.minutes(1)), for: caller, gate: gate) {}
        func poll() {
          guard let outcome = session.poll(from: Offset(0), maximumBytes: 1, wake: { poll() }) else { return }
          if case .failed(.denied) = outcome { isDenied.succeed(true) } else { isDenied.succeed(false) }
        }
        poll()
        try "p, ann, *, produce\n".write(toFile: files.policyPath, atomically: true, encoding: .utf8)
        _ = policy.reload()
        partition.append(.record(ByteBuffer(string: "later"))) { _ in }
      }.get()
      #expect(try await isDenied.futureResult.get())
    }
    withExtendedLifetime(directory) {}
  }

  @Test("a producer of log.v1 appends no later record")
  func producer() async throws {
    try await expectDenial { client, keepOnly in
      let withdrawn = AsyncStream.makeStream(of: Void.self)
      try await Log_V1_Log.Client(wrapping: client).produceStream { writer in
        try await writer.write(Self.record)
        for await _ in withdrawn.stream {}
        try await writer.write(Self.record)
      } onResponse: { response in
        var messages = response.messages.makeAsyncIterator()
        #expect(try await messages.next() != nil)
        try keepOnly("consume")
        withdrawn.continuation.finish()
        _ = try await messages.next()
      }
    }
  }
}
