import GRPCCore
import GRPCNIOTransportHTTP2Posix
import ProgLogAPI
import Synchronization

/// A client of one ProgLog cluster.
///
/// ```swift
/// let seeds = [try NodeAddress(parsing: "127.0.0.1:8400")]
/// try await ProgLogClient.withClient(ClientConfiguration(seeds: seeds)) { client in
///   let offset = try await client.produce(Array("Let's Go".utf8))
///   print(try await client.consume(at: offset))
/// }
/// ```
///
/// The client asks the seeds for the cluster's servers, and keeps the list up to date. It sends writes to the leader,
/// and spreads reads over the followers. A call waits for a suitable server until its timeout. Temporary failures are
/// retried, on another server if necessary. Records are numbered, so that none is appended twice.
///
/// A client stays with the first cluster that answers. If its seeds later lead to another one, as after a restore or a recovery,
/// calls fail with ``ProgLogError/server(_:)`` and the reason `UNEXPECTED_CLUSTER`. Create a new client then.
///
/// All work happens in ``run()``. Every call throws ``ProgLogError`` or `CancellationError`.
public final class ProgLogClient: Sendable {
  /// A task that ``run()`` runs.
  private enum Work: Sendable {
    case connection(Node.Connection)
    /// Until the client is closed.
    case loop(@Sendable () async -> Void)
  }

  let configuration: ClientConfiguration
  let cluster: Cluster
  let lanes = ProducerLanes()
  /// Apart from those of the log: it is a topic, too, and its records would be numbered twice.
  let topicLanes = ProducerLanes()
  let catalog = TopicCatalog()
  let partitionStreams = PartitionStreams()
  /// A client that closes waits for them.
  let callsInFlight = Atomic<Int>(0)
  private let work: AsyncStream<Work>
  private let addWork: AsyncStream<Work>.Continuation
  private let closing = ChangeSignal()

  /// Creates a client. It connects when ``run()`` is called.
  ///
  /// - Throws: ``ProgLogError/invalidTLS(file:reason:)``.
  public init(_ configuration: ClientConfiguration) throws {
    precondition(!configuration.seeds.isEmpty, "a client needs the address of at least one server")
    self.configuration = configuration
    let (work, addWork) = AsyncStream<Work>.makeStream()
    (self.work, self.addWork) = (work, addWork)
    let pool = try ConnectionPool(configuration, transport: Self.transportConfiguration(configuration)) {
      addWork.yield(.connection($0))
    }
    self.cluster = Cluster(configuration, pool: pool) { addWork.yield(.loop($0)) }
  }

  private static func transportConfiguration(
    _ configuration: ClientConfiguration
  ) -> HTTP2ClientTransport.Posix.Config {
    .defaults { transport in
      transport.http2.targetWindowSize = configuration.windowBytes
      transport.connection.keepalive = .init(
        time: configuration.keepalive, timeout: max(configuration.timeout, Self.pingTimeout), allowWithoutCalls: false)
      // As long as a call's own pauses: gRPC's second would outlast them and every attempt fail on the same connection.
      transport.backoff.initial = max(configuration.backOff.initial, Self.shortestReconnect)
      transport.backoff.max = max(configuration.backOff.maximum, Self.shortestReconnect)
    }
  }

  /// A ping waits behind the records, and the default window takes this long at 120 kbit/s. Calls notice a silent server themselves.
  private static let pingTimeout = Duration.seconds(600)
  /// Between attempts to connect: a port that refuses must not be asked in a tight loop.
  private static let shortestReconnect = Duration.milliseconds(50)

  /// Keeps the connections open until the task is cancelled or the client is closed.
  public func run() async throws {
    await withTaskCancellationHandler {
      await withDiscardingTaskGroup { group in
        group.addTask { await self.perform(.loop { await self.cluster.watch() }) }
        for await work in self.work {
          group.addTask { await self.perform(work) }
        }
      }
    } onCancel: {
      self.close()
    }
  }

  private func perform(_ work: Work) async {
    switch work {
    case .loop(let loop):
      await withFirst(loop) { await self.closing.wait(past: 0) }
    case .connection(let connection):
      // grpc-swift cannot cancel an attempt to connect, which lasts 10 s where packets are dropped. The connection has a task of
      // its own, so that a client that closes does not wait for that.
      let ended = ChangeSignal()
      let running = Task {
        // It ends when it is shut down; what its calls failed with they have told.
        try? await connection.runConnections()
        ended.bump()
      }
      defer { running.cancel() }
      await withFirst { () -> Void in
        await ended.wait(past: 0)
      } or: {
        await self.closing.wait(past: 0)
        await self.awaitCalls()
      }
    }
  }

  /// A sound server agrees sooner to close an idle connection. One that hangs never does.
  private static let closingTime = Duration.milliseconds(100)

  /// Calls in flight come to their end, but a peer that is gone must not hold this up for ever.
  private func awaitCalls() async {
    let end = ContinuousClock.now + self.configuration.timeout
    repeat {
      try? await Task.sleep(for: Self.closingTime)
    } while self.callsInFlight.load(ordering: .relaxed) > 0 && .now < end && !Task.isCancelled
  }

  /// Runs something beside the connections, for as long as the client runs.
  ///
  /// - Returns: whether it has not been closed.
  func spawn(_ loop: @escaping @Sendable () async -> Void) -> Bool {
    if case .terminated = self.addWork.yield(.loop(loop)) { false } else { true }
  }

  /// Runs a client for as long as `body` takes.
  public static func withClient<Result: Sendable>(
    _ configuration: ClientConfiguration, _ body: (ProgLogClient) async throws -> Result
  ) async throws -> Result {
    let client = try ProgLogClient(configuration)
    return try await withThrowingDiscardingTaskGroup { group in
      group.addTask { try await client.run() }
      defer { client.close() }
      return try await body(client)
    }
  }

  /// Ends ``run()``. Waits for calls in flight, but not for producers.
  public func close() {
    self.closing.bump()
    self.cluster.pool.shutDown()
    self.addWork.finish()
  }

  var isClosed: Bool { self.closing.count > 0 }

  /// For a client that finishes this one's work. The seeds may have gone since this one started.
  var successorConfiguration: ClientConfiguration {
    var configuration = self.configuration
    configuration.seeds += self.cluster.addresses.filter { !configuration.seeds.contains($0) }
    configuration.pin = self.cluster.pool.pin
    return configuration
  }

  /// The members of the cluster, as the server that answers knows them.
  public func servers() async throws -> [ClusterServer] {
    self.callsInFlight.add(1, ordering: .relaxed)
    defer { self.callsInFlight.subtract(1, ordering: .relaxed) }
    let start = ContinuousClock.now
    return try await self.cluster.servers(since: start, until: start + self.configuration.timeout)
  }
}
