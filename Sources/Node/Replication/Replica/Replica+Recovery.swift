import LogFormat
import Logging
import NIOCore
import Raft
package import ReplicaInterface

/// The archive's part in a recovery, which ``ArchiveRecovery`` carries out.
extension Replica {
  struct ArchiveNeed: Sendable, Equatable {
    /// The cluster that is given up.
    var cluster: String
    /// false: the order only waits to know that they can be taken.
    var takesEntries: Bool
  }

  var archiveNeed: ArchiveNeed? {
    if let order = state.affiliation.uncheckedOrder?.order {
      return ArchiveNeed(cluster: order.abandoned, takesEntries: false)
    }
    guard let new = state.affiliation.newCluster, new.isNoted, new.awaitsArchive,
      let members = state.cluster.members, members.clusterID != new.id
    else { return nil }
    // A restored log was never a member's, and must end where its restore has ended.
    let isSurvivor = members[peer] != nil || state.affiliation.beforeArchive != nil
    let isResumed = state.affiliation.beforeArchive == nil && state.files.hasRecoveryMarker
    guard isResumed || (isSurvivor && state.files.hasArchive) else { return nil }
    return ArchiveNeed(cluster: members.clusterID, takesEntries: true)
  }

  func take(_ entries: [RecordBatch], after previous: EntryID, for need: ArchiveNeed) {
    guard need == archiveNeed else { return }
    if !entries.isEmpty { state.affiliation.archiveProblem = nil }
    step(.recovered(entries, after: previous))
  }

  func finish(_ need: ArchiveNeed) {
    guard need == archiveNeed else { return }
    state.affiliation.archiveProblem = nil
    if let (order, completion) = state.affiliation.uncheckedOrder.take() {
      return forceNewCluster(order, isArchiveChecked: true, completion: completion)
    }
    state.affiliation.newCluster?.awaitsArchive = false
    continueNewCluster()
  }

  /// Refuses an order that has changed nothing yet. A recovery that has begun keeps its need, and so it waits.
  func fail(_ need: ArchiveNeed, problem: String) {
    guard need == archiveNeed else { return }
    if state.affiliation.archiveProblem == nil {
      logger.warning(
        "the recovery needs the archive: repair it, or give up what only it has with 'logctl cluster recover --without-archive'",
        metadata: ["why": "\(problem)"])
    }
    state.affiliation.archiveProblem = problem
    state.affiliation.uncheckedOrder.take()?.completion(.failure(.archive(problem: problem)))
  }

  /// Returns whether a recovery is taking entries from the archive. Its status then shows the problem.
  func delaysRecovery(for problem: String) async throws -> Bool {
    try await eventLoop.submit { [self] in
      guard let need = archiveNeed, need.takesEntries else { return false }
      fail(need, problem: problem)
      return true
    }.get()
  }

  /// Only an order that says so leads here.
  func leaveOutArchive() {
    state.affiliation.newCluster?.awaitsArchive = false
    guard state.files.hasArchive else { return }
    state.affiliation.archiveProblem = "it was left out"
    logger.warning("the recovery goes on without the rest of the archive, as ordered")
  }

  package var recoveryStatus: RecoveryStatus? {
    let isRunning = state.affiliation.newCluster != nil
    var status = state.affiliation.recovered
    if state.cluster.role.leader == nil {
      let earlier = isRunning ? state.affiliation.beforeArchive : nil
      status = state.views.proposed.state.map {
        RecoveryStatus($0, logEnd: state.core.status.endOffset.rawValue, earlier: earlier)
      }
    }
    status?.isRunning = isRunning
    status?.hasArchive = state.files.hasArchive
    status?.archiveProblem = state.affiliation.archiveProblem
    if archiveNeed != nil, !state.files.hasArchive {
      status?.archiveProblem = "the node was restarted without --archive-url"
    }
    return status
  }
}
