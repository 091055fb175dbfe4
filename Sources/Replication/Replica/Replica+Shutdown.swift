import CommitLog
import Logging
import NIOCore
import Raft
import ReplicaInterface

/// The end of a node: hand over, take no more, make durable what was taken, close.
extension Replica {
  /// Hands leadership to another node, if this one has it and there is another. From any thread; it takes an election time-out at most.
  package func handOver() async {
    let handedOver = eventLoop.makePromise(of: Void.self)
    eventLoop.execute {
      guard self.state.isLeader, (self.state.cluster.members?.voters.count ?? 0) > 1 else {
        return handedOver.succeed()
      }
      self.logger.info("handing leadership over")
      self.transferLeadership(to: nil) { result in
        if case .failure(let refusal) = result {
          self.logger.notice(
            "leadership could not be handed over", metadata: ["why": "\(refusal.message(self.nodeStatus))"])
        }
        handedOver.succeed()
      }
    }
    // A promise that only succeeds.
    try? await handedOver.futureResult.get()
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
    // Its note may have come to the disk or not: the next start knows.
    if let newCluster { newCluster.completion?(.failure(.unfinished(newCluster.outcome))) }
    state.deliveries.run()
  }
}
