import Authorization
package import Broker
import CoreMetrics
package import NIOCore
import ReplicaInterface
import Synchronization
package import Transport

/// The open connections of Kafka's clients, whatever carries them. Make and call it on the node's event loop.
package final class KafkaConnections {
  /// One timer serves all connections: NIO looks through all timers to cancel one, which every Fetch does.
  private static let sweepInterval = TimeAmount.seconds(5)

  private let handlers: KafkaHandlers
  private var open: [Int: (connection: KafkaConnection, channel: any Channel)] = [:] {
    didSet { handlers.metrics.connections.record(open.count) }
  }
  private var lastNumber = 0
  private var sweep: RepeatedTask?
  private var watch: RepeatedTask?
  private var moves: RepeatedTask?
  /// Succeeds when none is left.
  private var drained: EventLoopPromise<Void>?

  package init(_ handlers: KafkaHandlers) {
    self.handlers = handlers
  }

  private var eventLoop: any EventLoop { handlers.environment.eventLoop }

  private var oldestFirst: [(connection: KafkaConnection, channel: any Channel)] {
    open.sorted { $0.key < $1.key }.map(\.value)
  }

  /// Serves a client on a channel of the node's event loop.
  ///
  /// - Parameters:
  ///   - security: replaces the listener's.
  ///   - identify: names the owner of the client's certificate.
  package func accept(
    _ channel: any Channel, on listener: ServedListener, with security: ListenerSecurity? = nil, lease: ConnectionLease,
    scheduler: FairScheduler, identify: @escaping () -> Principal? = { nil }
  ) throws {
    lastNumber += 1
    let number = lastNumber
    let session = KafkaSession(
      number: number, listener: listener, security: security ?? listener.settings.security,
      anonymous: handlers.broker.gate.anonymous, identify: identify)
    let this = NIOLoopBound(self, eventLoop: eventLoop)
    let hold = handlers.broker.gate.memory.makeHold {
      // At once if possible: other connections may be read in this turn.
      guard !this.eventLoop.inEventLoop else { return this.value.closeForMemory(number) }
      this.eventLoop.execute { this.value.closeForMemory(number) }
    }
    let connection = KafkaConnection(handlers: handlers, session: session, lease: lease, scheduler: scheduler) {
      bytes, madeProgress in
      hold.note(bytes, for: session.principal?.identity.subject.text, madeProgress: madeProgress)
    }
    open[number] = (connection, channel)
    channel.closeFuture.assumeIsolated().whenComplete { _ in
      self.open[number] = nil
      if self.open.isEmpty { self.drained?.succeed() }
    }
    try channel.pipeline.syncOperations.addHandler(connection)
    try scheduler.scheduleReads(of: channel, for: lease)
  }

  private func closeForMemory(_ number: Int) {
    guard let (connection, channel) = open[number] else { return }
    connection.refuse("its user's clients hold too much memory, and this one has stalled for longest", "memory")
    channel.closeAtOnce()
  }

  // MARK: Periodic checks

  /// Begins to close connections that are overdue, and to send clients away when the node loses its leader.
  package func startChecks() {
    let (this, interval) = (NIOLoopBound(self, eventLoop: eventLoop), handlers.leaderWatch.value.checkInterval)
    sweep = eventLoop.scheduleRepeatedTask(initialDelay: Self.sweepInterval, delay: Self.sweepInterval) { _ in
      this.value.closeOverdue()
      this.value.handlers.listenerReview.value.review()
    }
    watch = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
      this.value.checkLeader()
      this.value.drainSharedAddress()
      this.value.wakeProducers()
    }
    moves = eventLoop.scheduleRepeatedTask(
      initialDelay: ConsumerMoves.checkInterval, delay: ConsumerMoves.checkInterval
    ) {
      [handlers] _ in handlers.consumerMoves.value.check()
    }
  }

  package func stopChecks() {
    sweep?.cancel()
    watch?.cancel()
    moves.take()?.cancel()
    (sweep, watch) = (nil, nil)
  }

  private func closeOverdue() {
    let now = handlers.environment.now
    for (connection, _) in oldestFirst { connection.closeIfOverdue(at: now) }
    handlers.broker.backlogReaders.value.expire()
    handlers.fetchSessions.value.expire()
  }

  /// Also sends away the clients that are idle or wait for records, which would not ask in time. Their requests that wait for a quorum get no
  /// answer. Clients other than Java and librdkafka keep their connections, and their next requests get a retriable error.
  private func checkLeader() {
    guard handlers.leaderWatch.value.check(hasClients: !open.isEmpty) else { return }
    for (connection, channel) in oldestFirst {
      guard connection.workarounds.closesWithoutLeader else {
        connection.answerWaitingFetches()
        continue
      }
      handlers.reportSendingAway(connection.client)
      channel.close(promise: nil)
    }
  }

  /// A client that knows only one broker finds the next leader only by connecting again.
  private func drainSharedAddress() {
    let shared = handlers.listeners.filter { $0.sharedAddress != nil }
    guard !shared.isEmpty, handlers.broker.termAsLeader == nil else { return }
    for (connection, _) in oldestFirst where shared.contains(where: { $0 === connection.listener }) {
      connection.drain()
    }
  }

  /// See ``AwaitedOffsets``.
  private func wakeProducers() {
    let now = handlers.environment.now
    for number in handlers.awaitedOffsets.withLock({ $0.takeOverdue(at: now) }) {
      guard let connection = open[number]?.connection else { continue }
      handlers.report(
        "it added a group to its transaction and sent no offsets, as librdkafka does while it waits for a broker that "
          + "it has retired; it will connect again and go on", "offsets_overdue", connection.client)
      connection.drain()
    }
  }

  // MARK: Ending

  /// Succeeds when all requests that had begun are answered, or the time is over, and no connection is left. The checks end with it.
  package func drain(within time: TimeAmount) -> EventLoopFuture<Void> {
    sweep?.cancel()
    sweep = nil
    let promise = eventLoop.makePromise(of: Void.self)
    drained = promise
    if open.isEmpty { promise.succeed() }
    for (connection, _) in oldestFirst { connection.drain() }
    let timer = eventLoop.assumeIsolated().scheduleTask(in: time) {
      for (_, channel) in self.oldestFirst { channel.close(promise: nil) }
    }
    promise.futureResult.assumeIsolated().whenComplete { _ in
      timer.cancel()
      // Only now: the drain waits for requests that are held during an election.
      self.stopChecks()
    }
    return promise.futureResult
  }
}
