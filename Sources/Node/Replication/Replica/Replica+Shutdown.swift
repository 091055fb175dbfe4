import CommitLog
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

/// The end of a node: hand over, take no more, make durable what was taken, close.
extension Replica {
  /// The first successor may be stopping too.
  private static let handoverAttempts = 2

  /// Hands leadership to another node, if this one has it and there is another, and takes it no more. From any thread; each attempt
  /// takes an election timeout at most, and all of them `limit`.
  package func handOver(within limit: Duration) async {
    let handedOver = eventLoop.makePromise(of: Void.self)
    eventLoop.execute {
      self.step(.stopping)
      let timer = self.eventLoop.scheduleTask(in: TimeAmount(limit)) { handedOver.succeed() }
      handedOver.futureResult.whenComplete { _ in timer.cancel() }
      self.handOver(attempts: Self.handoverAttempts, handedOver)
    }
    // A promise that only succeeds.
    try? await handedOver.futureResult.get()
  }

  private func handOver(attempts: Int, _ done: EventLoopPromise<Void>) {
    guard attempts > 0, state.shutdown.isAccepting, state.isLeader, hasOtherVoters else { return done.succeed() }
    logger.info("handing leadership over")
    transferLeadership(to: nil) { [self] result in
      guard case .failure(let refusal) = result else { return done.succeed() }
      logger.notice("leadership could not be handed over", metadata: ["why": "\(refusal.message(nodeStatus))"])
      // Another transfer is under way, and ends within that time.
      let pause = if case .transferring = refusal { configuration.raft.electionTimeout } else { Duration.zero }
      eventLoop.scheduleTask(in: TimeAmount(pause)) { self.handOver(attempts: attempts - 1, done) }
    }
  }

  /// Takes no more records, waits until those taken are committed or another node leads, and closes the log. From any thread.
  package func shutDown() async throws {
    try await eventLoop.flatSubmit {
      self.proposeTurn()
      self.state.shutdown.isAccepting = false
      let drained = self.eventLoop.makePromise(of: Void.self)
      self.state.proposals.drain(drained)
      // Without a quorum nothing is committed any more: the outcome of pending entries is unknown, and their callers have been told to stop waiting.
      self.eventLoop.assumeIsolated().scheduleTask(in: Self.drainTimeout) { self.state.proposals.endDrain() }
      return drained.futureResult
    }.get()
    try await eventLoop.submit { self.endCore() }.get()
    storage.shutDown()
    try log.close()
  }

  /// Longer than an election and a slow disk's sync, shorter than a person would wait.
  private static let drainTimeout = TimeAmount.seconds(5)

  private func endCore() {
    let state = state
    noteCommitted()
    state.proposals.failPending(.shuttingDown)
    let reads = state.readers.takeReads()
    let changes = state.cluster.changes.sorted { $0.key.number < $1.key.number }.map(\.value)
    state.cluster.changes = [:]
    let newCluster = state.affiliation.newCluster
    state.affiliation.newCluster = nil
    state.shutdown.isClosed = true
    state.steps.timer?.cancel()
    state.steps.timer = nil
    for read in reads { read(.failure(.shuttingDown)) }
    for change in changes { change(.failure(.lostLeadership)) }
    state.affiliation.uncheckedOrder.take()?.completion(.failure(.stopping))
    // Its note may have come to the disk or not: the next start knows.
    if let newCluster { newCluster.completion?(.failure(.unfinished(newCluster.outcome))) }
    state.deliveries.run()
  }
}
