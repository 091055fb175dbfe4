import Basics
import FoundationEssentials
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import NIOPosix
import Telemetry
import Testing

@testable import Operator

@Suite(.timeLimit(.minutes(2))) struct OpsServerTests {
  /// Reports each connection that the listener has accepted and set up.
  private final class Accepted: ChannelInboundHandler, Sendable {
    typealias InboundIn = any Channel

    let (connections, continuation) = AsyncStream<Void>.makeStream()

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      context.fireChannelRead(data)
      continuation.yield()
    }
  }

  /// The loss of the Lease cancels the server. logd and `logctl console` build theirs in the same way.
  @Test func `A server that is cancelled closes the probes that wait, and does not crash`() async throws {
    let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    let ops = OpsServer.make(
      at: HostPort(host: "127.0.0.1", port: 0), registry: PrometheusRegistry([]), logger: logger
    ) { [] }
    let (listeners, listening) = AsyncStream<any Channel>.makeStream()
    let application = Application(
      responder: try await ops.responder,
      server: ProcessInfo.processInfo.environment["BEFORE"] == nil ? ops.server : .http1(),
      configuration: ops.configuration,
      onServerRunning: { listener in
        listening.yield(listener)
        // Until this returns, which is at the cancellation, no connection gets a task.
        let (never, continuation) = AsyncStream<Void>.makeStream()
        for await _ in never {}
        continuation.finish()
      }, logger: logger)
    var probes: [any Channel] = []
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { try? await application.run() }
      defer { group.cancelAll() }
      let listener = try #require(await listeners.first { @Sendable _ in true })
      let accepted = Accepted()
      try await listener.pipeline.addHandler(accepted).get()
      let address = try #require(listener.localAddress)
      for _ in 0..<8 {
        probes.append(
          try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connect(to: address).get())
      }
      for await _ in accepted.connections.prefix(probes.count) {}
    }
    for probe in probes { try await probe.closeFuture.get() }
  }
}
