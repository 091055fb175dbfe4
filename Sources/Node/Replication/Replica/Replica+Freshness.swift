import LogFormat
import Logging
import NIOCore
import PlantedFaults
import Raft
package import ReplicaInterface
import Synchronization

/// Keeps this node's lease, and reports when it has none.
extension Replica {
  package var freshness: Freshness {
    if PlantedNodeFault.endlessLease.isPlanted { return .fresh }
    if isRemoved { return .removed }
    if state.readers.hasDiverged { return .stale }
    if lastKnownVersion < .oldestServed { return .starting }
    guard let limit = configuration.maximumStaleness else { return .fresh }
    let leased = state.readers.lease.freshness(at: environment.now, maximumStaleness: limit)
    // Nothing is committed without the only voter, even if its disk is too full for it to lead.
    return leased == .fresh || state.cluster.members?.voters == [peer] ? .fresh : leased
  }

  package var isRemoved: Bool { hasLeftCluster.load(ordering: .relaxed) }

  package var lateChanges: Int { lateChangeCount.load(ordering: .acquiring) }

  func noteLateChange() { lateChangeCount.add(1, ordering: .releasing) }

  package func confirmEnd(for user: String?, completion: @escaping (EndUnconfirmed?) -> Void) {
    switch state.readers.confirmations.add(completion, of: user) {
    case .first: askForWaiters()
    case .queued: break
    case .full: eventLoop.assumeIsolated().execute { completion(.overloaded) }
    }
  }

  /// The question waits for the end of the turn, so that it serves all requests of this one.
  private func askForWaiters() {
    eventLoop.execute { [self] in
      state.readers.confirmations.questionSent()
      confirmEnd { [self] result in
        var failure: EndUnconfirmed?
        if case .failure(let error) = result { failure = error }
        let served = state.readers.confirmations.answered(isConfirmed: failure == nil)
        if !state.readers.confirmations.isEmpty { askForWaiters() }
        for completion in served { completion(failure) }
      }
    }
  }

  func noteConfirmation(asOf asked: NIODeadline) {
    state.readers.lease.confirm(asOf: asked)
    noteConfirmedVersion()
    reportFreshness()
  }

  /// Call it once a second.
  func reviewLease() {
    state.readers.lease.reached(appliedIndex)
    if state.cluster.members != nil { state.readers.lease.begin(at: environment.now) }
    if state.cluster.role.leader != nil,
      state.readers.lease.needsRenewal(at: environment.now, maximumStaleness: configuration.maximumStaleness)
    {
      confirmCopy { _ in }
    }
    reportFreshness()
  }

  /// Call it when the members or this node's role have changed.
  func reviewMembership() {
    let isMember = state.cluster.members?[peer] != nil
    if isMember { state.readers.wasMember = true }
    // A leader that removes itself serves until that is committed.
    hasLeftCluster.store(state.readers.wasMember && !isMember && !state.isLeader, ordering: .relaxed)
    reportFreshness()
  }

  /// Returns why this node serves no reads, and the remedy.
  var readRefusal: (why: String, remedy: String)? {
    switch state.readers.reportedFreshness {
    case .starting: oldVersion.map { ($0.obsolescence, ClusterVersion.remedyForObsolescence) }
    case .fresh: nil
    case .removed:
      ("it was removed from the cluster", "stop it and erase its disk, or add it with 'logctl cluster add'")
    case .stale where state.readers.hasDiverged: (Self.divergence, Self.divergenceRemedy)
    case .stale:
      (
        "it has not caught up with a leader within --max-staleness",
        "check that the cluster has a quorum, that this node is a member, and its network and disk"
      )
    }
  }

  func reportFreshness() {
    let current = freshness
    let before = exchange(&state.readers.reportedFreshness, with: current)
    guard current != before else { return }
    reportHealth()
    if let (why, remedy) = readRefusal {
      logger.warning("this node serves no reads", metadata: ["why": "\(why)", "what_to_do": "\(remedy)"])
      state.readers.sendWaitersAway(because: current == .removed ? .notMember : .noLeader)
    } else if before.isLost, current == .fresh {
      logger.notice("this node serves reads again")
    }
  }
}
