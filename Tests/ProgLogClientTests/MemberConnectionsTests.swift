import Logging
import NIOCore
import NIOPosix
import ProgLogAPI
import RPCServer
import Synchronization
import TestSupport
import Testing

@testable import ProgLogClient

@Suite(.timeLimit(.minutes(5))) struct MemberConnectionsTests {
  /// A server that counts its connections and the requests that are forwarded to it.
  private final class Member: Sendable {
    struct State {
      var channels: [any Channel] = []
      var requests = 0
      /// It takes requests, but closes its connections instead of answering.
      var losesAnswers = false
      /// It closes each connection that it accepts.
      var isDown = false
    }

    private let mutex = Mutex(State())

    var state: State { mutex.withLock { $0 } }

    func update(_ change: @Sendable (inout State) -> Void) { mutex.withLock { change(&$0) } }

    func disconnect() { for channel in state.channels { channel.close(promise: nil) } }

    /// The open connections lose all that arrives from now on, as if the network had dropped it.
    func goSilent() async throws {
      for channel in state.channels { try await channel.pipeline.addHandler(Sink(), position: .first).get() }
    }

    func awaitNoConnections() async throws {
      try await eventually("all connections are closed") { state.channels.contains { $0.isActive } ? nil : true }
    }
  }

  private final class Sink: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {}
  }

  private typealias Forward = @Sendable () async throws -> Void

  private static let timeout = Duration.seconds(120)

  private func withMember(
    _ connections: MemberConnections = MemberConnections(checkTimeout: timeout),
    _ body: (Member, RPCServer, @escaping Forward) async throws -> Void
  ) async throws {
    let member = Member()
    let method = RPCMethod.unary("/proglog.admin.v1.Topics/ForwardKafkaRequest") { (_: ByteBuffer, call: RPCCall) in
      member.update { $0.requests += 1 }
      if member.state.losesAnswers {
        call.eventLoop.execute { member.disconnect() }
      } else {
        call.respond(ByteBuffer())
      }
    }
    var configuration = RPCServerConfiguration.defaults
    configuration.connection.promptClientKey = MemberConnections.metadataKey
    let server = RPCServer(
      configuration: configuration, router: RPCRouter([method] + HealthService().methods),
      eventLoopGroup: MultiThreadedEventLoopGroup.singleton.next(), logger: Logger(label: "member"))
    let bound = try await server.start { server, channel in
      if member.state.isDown { throw ChannelError.ioOnClosedChannel }
      member.update { $0.channels.append(channel) }
      try server.attach(to: channel)
    }
    defer { server.beginGracefulShutdown() }
    defer { connections.close() }
    let address = try NodeAddress(parsing: "127.0.0.1:\(bound[0].port ?? 0)")
    let client = AdminClient(timeout: Self.timeout, connectionTimeout: Self.timeout, connections: connections)
    try await body(member, server) { _ = try await client.forward(.init(), javaSubject: nil, to: address) }
  }

  @Test func `Calls share one connection until it is closed`() async throws {
    let connections = MemberConnections(checkTimeout: Self.timeout)
    try await withMember(connections) { member, _, forward in
      try await withThrowingTaskGroup(of: Void.self) { calls in
        for _ in 0..<64 { calls.addTask { try await forward() } }
        try await calls.waitForAll()
      }
      try await forward()
      #expect(member.state.requests == 65)
      #expect(member.state.channels.count == 1)
      connections.close()
      try await member.awaitNoConnections()
    }
  }

  @Test func `A request is served once although its connection has gone silent`() async throws {
    try await withMember(MemberConnections(checkTimeout: .milliseconds(50))) { member, _, forward in
      try await forward()
      try await member.goSilent()
      try await forward()
      #expect(member.state.requests == 2)
      #expect(member.state.channels.count == 2)
    }
  }

  @Test func `A member that is down certainly served nothing, and is reached as soon as it is back`() async throws {
    try await withMember { member, _, forward in
      try await forward()
      member.update { $0.isDown = true }
      member.disconnect()
      try await member.awaitNoConnections()
      let error = await #expect(throws: AdminError.self) { try await forward() }
      if case .outcomeUnknown? = error { Issue.record("the request was written to a dead connection") }
      member.update { $0.isDown = false }
      try await forward()
      #expect(member.state.requests == 2)
    }
  }

  @Test func `A request whose answer is lost is not sent again`() async throws {
    try await withMember { member, _, forward in
      try await forward()
      member.update { $0.losesAnswers = true }
      let error = await #expect(throws: AdminError.self) { try await forward() }
      let isUnknown = if case .outcomeUnknown? = error { true } else { false }
      #expect(isUnknown)
      #expect(member.state.requests == 2)
    }
  }

  @Test func `An expired connection closes, but not under its call`() async throws {
    try await withMember(MemberConnections(maximumAge: .zero)) { member, _, forward in
      try await forward()
      try await member.awaitNoConnections()
    }
  }

  @Test(arguments: [false, true])
  func `A server that stops gets rid of a member's connection`(isSilent: Bool) async throws {
    try await withMember { member, server, forward in
      try await forward()
      if isSilent { try await member.goSilent() }
      server.beginGracefulShutdown()
      try await member.awaitNoConnections()
    }
  }
}
