import CommitLog
import LogFormat
import Logging
package import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

extension Replica {
  /// Starts the tasks that no event triggers: time-outs and reports. Call on `eventLoop`, and cancel the result when the
  /// node stops.
  ///
  /// - Parameter interval: between two counts of the segments.
  package func startPeriodicTasks(countingEvery interval: TimeAmount) -> [RepeatedTask] {
    [
      eventLoop.scheduleRepeatedTask(initialDelay: .zero, delay: .seconds(1)) { _ in self.performPeriodicTasks() },
      eventLoop.scheduleRepeatedTask(initialDelay: .zero, delay: interval) { _ in
        self.housekeeper.countSegments()
      },
    ]
  }

  private func performPeriodicTasks() {
    guard !state.shutdown.isClosed else { return }
    if clusterVersion >= .oldestServed, !state.core.allowsFeeds { step(.allowFeeds) }
    reviewVersion()
    reviewClock()
    reviewReaders()
    reviewFollowerMode()
    reportRefusingMembers()
    noteCommitted()
    reviewMemory()
    reportProducerRefusal()
    recordProgress()
    state.deletions.endWindow(at: environment.now)
    correctAddress()
    continueNewCluster()
    noteClusterBegun()
    expireTransactions()
    reviewProducerShares()
    confirmTables()
    shareState()
  }

  private func recordProgress() {
    var status = state.core.status
    if state.files.space.shortage != nil { status.hasSpace = false }
    state.reports.progress.record(
      status, applied: appliedIndex.rawValue, missing: state.readers.missing ?? 0,
      refusesReads: freshness.isLost || oldVersion != nil)
  }

  /// On a leader, warns of each member that refuses entries, once for as long as it keeps refusing.
  private func reportRefusingMembers() {
    let refusing = Set(state.core.status.followers.filter(\.refusesEntries).map(\.peer.id))
    for member in refusing.subtracting(state.reports.refusing).sorted() {
      logger.warning(
        "a member answers but accepts no entries: retrying less often",
        metadata: [
          "member": "\(member)",
          "what_to_do":
            "see 'logctl cluster status' and its log: its disk is full or stalled, its version or settings do not accept them, or its log differs",
        ])
    }
    state.reports.refusing = refusing
  }

  /// A leader has no other node to ask when its address has changed. If the change is refused, the next check asks again.
  private func correctAddress() {
    guard state.isLeader, !state.peers.address.isEmpty, let member = state.cluster.members?[peer],
      member.address != state.peers.address
    else { return }
    let addresses: Logger.Metadata = ["before": "\(member.address)", "now": "\(state.peers.address)"]
    change(.setAddress(peer.id, state.peers.address)) { result in
      if case .success = result { self.logger.notice("this node's address changed", metadata: addresses) }
    }
  }
}
