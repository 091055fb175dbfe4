import CommitLog
import LogFormat
import Logging
import NIOCore
import PlantedFaults
import Raft
package import ReplicaInterface
import ReplicatedState

/// Going on alone, in three steps of which each may be the last before a crash:
///
/// 1. The log's metadata says that it belongs to the new cluster, and that this is being begun. Nobody of the old one is listened to
///    any more, for every greeting has the cluster. Before this is on the disk everything is as it was; after it there is no way
///    back, and every start goes on with the second step.
/// 2. The node takes what its archive has beyond its log, and waits for that until an order leaves the archive out.
///    Then the core appends the entries that fence clients and the configuration of which this node is the only voter,
///    and commits them.
/// 3. The metadata says no more that the cluster is being begun.
extension Replica {
  package func forceNewCluster(
    _ order: ForceNewCluster,
    completion: @escaping (Result<ForceNewCluster.Outcome, ForceNewCluster.Refusal>) -> Void
  ) {
    forceNewCluster(order, isArchiveChecked: false, completion: completion)
  }

  func forceNewCluster(
    _ order: ForceNewCluster, isArchiveChecked: Bool,
    completion: @escaping (Result<ForceNewCluster.Outcome, ForceNewCluster.Refusal>) -> Void
  ) {
    guard !state.shutdown.isClosed, let transport = state.peers.transport else {
      return completion(.failure(.stopping))
    }
    // A repeated order takes the place of the first, whose caller may be gone. Status shows the new ID by now, so it may
    // name either cluster.
    if let begun = state.affiliation.newCluster, let need = archiveNeed,
      [need.cluster, begun.id].contains(order.abandoned)
    {
      state.affiliation.newCluster?.completion = completion
      begun.completion?(.failure(.inProgress))
      if !order.usesArchive { leaveOutArchive() }
      return continueNewCluster()
    }
    switch order.step(nodeStatus, electionTimeout: configuration.raft.electionTimeout) {
    case .refused(let refusal): completion(.failure(refusal))
    case .done(let outcome): completion(.success(outcome))
    case .begin where state.affiliation.newCluster != nil: completion(.failure(.inProgress))
    case .begin(let outcome):
      state.affiliation.uncheckedOrder.take()?.completion(.failure(.inProgress))
      if order.usesArchive, state.files.hasArchive, !isArchiveChecked {
        state.affiliation.uncheckedOrder = (order, completion)
        return
      }
      state.affiliation.recovered = nil
      state.affiliation.beforeArchive = recoveryStatus
      state.affiliation.newCluster = ReplicaState.Affiliation.NewCluster(
        id: order.clusterID, completion: completion, outcome: outcome, abandoned: state.affiliation.notedID)
      if !order.usesArchive { leaveOutArchive() }
      state.affiliation.notedID = order.clusterID
      // Closes all connections to the old one's nodes, and with that nothing of them is heard while the disk writes.
      transport.identity.clusterID = order.clusterID
      logger.notice(
        "abandoning the cluster and starting a new one with its log",
        metadata: ["given_up": "\(order.abandoned)", "cluster": "\(order.clusterID)"])
      storage.submit { (writer) throws(LogWriterError) in try writer.submitClusterBeginning(order.clusterID) }
    }
  }

  /// The first step is on the disk.
  func newClusterNoted() {
    state.affiliation.newCluster?.isNoted = true
    continueNewCluster()
  }

  /// The first step was refused by the disk: all is as it was.
  func newClusterRefused() {
    guard let newCluster = state.affiliation.newCluster, !newCluster.isNoted else { return }
    state.affiliation.newCluster = nil
    state.affiliation.notedID = newCluster.abandoned
    state.peers.transport?.identity.clusterID = clusterID
    newCluster.completion?(.failure(.noSpace))
  }

  /// The second step, and again where it was refused: by a disk that was full, most likely.
  func continueNewCluster() {
    guard var newCluster = state.affiliation.newCluster, newCluster.isNoted, !newCluster.isAsked, archiveNeed == nil,
      state.peers.transport != nil,
      state.core.status.configuration?.configuration.clusterID != newCluster.id,
      var fencing = state.views.proposed.state?.fencingEntries(at: environment.time, in: newCluster.id)
    else { return }
    if PlantedNodeFault.newClusterFencesNobody.isPlanted { fencing = [] }
    newCluster.outcome.commitIndex = state.core.commitIndex
    newCluster.outcome.lastIndex = state.core.status.lastIndex
    state.affiliation.recovered = recoveryStatus
    state.affiliation.newCluster?.isAsked = true
    state.affiliation.newCluster?.completion = nil
    let address = state.peers.address
    let completion: ReplicaState.ChangeCompletion = { result in
      self.state.affiliation.newCluster?.isAsked = false
      switch result {
      case .success: newCluster.completion?(.success(newCluster.outcome))
      case .failure: newCluster.completion?(.failure(.unfinished(newCluster.outcome)))
      }
    }
    ask(completion) { .forceNewCluster(clusterID: newCluster.id, address: address, fencing: fencing, $0) }
  }

  /// For a leader whose archive shows that it has started from a copy. Clients may have cached the IDs that the
  /// original gave out since.
  func skipSchemaIDs(in cluster: String) {
    guard let table = proposed(SchemaTable.self) else { return }
    submit(.table(table.fencing(at: environment.time, in: cluster))) { [logger] result in
      guard case .failure(let failure) = result else { return }
      logger.warning(
        "new schemas may get IDs that another history of this cluster has used",
        metadata: ["why": "\(failure)", "what_to_do": "restart the clients of the schema registry"])
    }
  }

  /// The second step is done.
  func newClusterCommitted(_ configuration: Raft.Configuration) {
    guard let newCluster = state.affiliation.newCluster, newCluster.id == configuration.clusterID else { return }
    state.affiliation.newCluster = nil
    state.affiliation.owesBeginning = true
    logger.notice("started a new cluster with the log of the old one", metadata: ["cluster": "\(newCluster.id)"])
    noteClusterBegun()
  }

  /// The third step; a refusal comes back as an event, and then it is owed again.
  func noteClusterBegun() {
    guard state.affiliation.owesBeginning else { return }
    state.affiliation.owesBeginning = false
    storage.submit { (writer) throws(LogWriterError) in try writer.submitClusterBegun() }
  }
}

extension ReplicaState {
  /// Which cluster the log belongs to.
  struct Affiliation {
    /// As the log's metadata says.
    var notedID: String?
    /// The log was found with members, this node not among them, and without a note of its cluster: a copy that has just begun.
    var isUnclaimedCopy: Bool
    var newCluster: NewCluster?
    /// That the new cluster has begun is still to be noted.
    var owesBeginning = false
    /// An order that waits until the archive is known to be usable.
    var uncheckedOrder:
      (order: ForceNewCluster, completion: (Result<ForceNewCluster.Outcome, ForceNewCluster.Refusal>) -> Void)?
    var archiveProblem: String?
    /// The topics when the order was given, and when the new cluster began.
    var beforeArchive: RecoveryStatus?
    var recovered: RecoveryStatus?

    /// A cluster that this node begins with the log of another one.
    struct NewCluster {
      let id: String
      /// Told when it ends before the core is asked.
      var completion: ((Result<ForceNewCluster.Outcome, ForceNewCluster.Refusal>) -> Void)?
      var outcome: ForceNewCluster.Outcome
      /// The cluster that was noted before.
      let abandoned: String?
      var awaitsArchive = true
      /// It is on the disk that the log belongs to it: there is no way back.
      var isNoted = false
      /// The core was asked and has not answered.
      var isAsked = false
    }

    init(_ core: RaftCore, _ metadata: LogMetadata) {
      let status = core.status
      let members = status.configuration?.configuration
      notedID = metadata.clusterID
      isUnclaimedCopy = metadata.clusterID == nil && members != nil && members?[core.peer] == nil
      if metadata.isBeginningCluster, let id = metadata.clusterID {
        newCluster = NewCluster(
          id: id,
          outcome: .init(clusterID: id, commitIndex: status.commitIndex, lastIndex: status.lastIndex), abandoned: nil,
          isNoted: true)
      }
    }
  }
}
