import CommitLog
import LogFormat
import Logging
import NIOCore
import PlantedFaults
package import Raft
package import ReplicaInterface
import ReplicatedState

/// The node in its cluster.
extension Replica: ClusterControl {
  package var nodeStatus: NodeStatus {
    var status = NodeStatus(
      peer: peer, address: state.peers.address, clusterID: clusterID, raft: state.core.status,
      extent: state.views.logExtent,
      leaderless: state.cluster.leaderlessSince.map { Duration(environment.now - $0) })
    status.problem = loss(status.raft) ?? problem ?? state.files.damage ?? lostSegments ?? state.files.lack
    // Every doubt about the records comes first: the operator takes a leader that refuses producers for a sound copy.
    if status.problem == nil { status.problem = powerLoss(status.raft) ?? producerRefusal?.description }
    if status.problem == nil { status.problem = readRefusal.map { "it serves no reads, because \($0): \($1)" } }
    if state.files.space.shortage != nil {
      if status.raft.hasSpace, state.files.space.ownSpace?.pressure != .short, !state.files.fullest.contains(peer) {
        status.membersWithoutSpace = state.files.fullest.map(\.id)
      }
      status.raft.hasSpace = false
    }
    status.archive = state.isLeader ? state.files.archive : nil
    status.remote = state.files.remote
    status.disk = state.files.disk
    status.memoryProblem = state.memory.problem
    status.clockProblem = state.clocks.problem
    status.retention = retentionStatus
    // Operators of every release wait for a member that is not replicating.
    for (index, follower) in status.raft.followers.enumerated() where follower.isStalled || !isCopy(follower.peer) {
      status.raft.followers[index].isReplicating = false
    }
    status.settings = state.peers.settings
    status.clusterVersion = clusterVersion
    status.supportedVersion = .newest
    status.reached = state.peers.transport?.reached ?? [:]
    status.untried = state.peers.transport?.untried ?? []
    return status
  }

  private func loss(_ status: Raft.Status) -> String? {
    if status.hasDiverged { return "\(Self.divergence): \(Self.divergenceRemedy)" }
    return status.lostThrough.map { "its disk has lost acknowledged entries, up to index \($0): \(Self.lossRemedy)" }
  }

  private func powerLoss(_ status: Raft.Status) -> String? {
    if !status.awaitedMembers.isEmpty {
      return "after a loss of power, it waits for \(status.awaitedMembers.names) before it votes: \(delayRemedy)"
    }
    guard !status.skippedMembers.isEmpty else { return nil }
    return "after a loss of power, it has voted without \(status.skippedMembers.names), which may have acknowledged "
      + "entries that the leader lacks: \(Self.skipRemedy)"
  }

  private var lostSegments: String? {
    guard let entries = state.files.completeness.lostEntries else { return nil }
    let loss =
      "its oldest segments are missing, with the entries from \(entries.lowerBound) up to \(entries.upperBound)"
    return "\(loss): stop it and put the files back, or \(remedyForLostSegments)"
  }

  private var remedyForLostSegments: String {
    let files = state.files
    guard state.isLeader else {
      return "wait for the leader to merge them, which needs a voter that has them and no hold"
    }
    let stop = "Retention and merges wait meanwhile"
    let otherwise =
      "If it is too far behind for that, stop it, keep its directory, and run 'logctl cluster accept-loss'"
    if let learner = files.holders.first(where: { state.cluster.members?.isVoter($0) == false }) {
      return "run 'logctl cluster promote \(learner.id)', because that member has them. \(otherwise). \(stop)"
    }
    guard files.holders.isEmpty else { return "wait until \(files.holders.names) can lead. \(otherwise). \(stop)" }
    let others = files.silentMembers.isEmpty ? "" : "start \(files.silentMembers.names), which may have them, "
    return "\(others)restore a backup, or give them up with 'logctl cluster accept-loss'. \(stop)"
  }

  private var problem: String? {
    if state.disk.isStalled { return "\(Self.stall): \(Self.stallRemedy)" }
    var cause = state.disk.cause
    // A disk can fill up before the leader has measured it, and this cause hides that of the producers' refusal.
    if state.disk.isFull, retentionStatus.isHeld { cause?.append("; \(ProducerRefusal.remedyForSpace(isHeld: true))") }
    guard let missing = state.readers.missing else { return cause }
    let lack = "it lacks \(missing) \(missing == 1 ? "entry" : "entries") that the leader has, and receives none"
    return cause.map { "\(lack): \($0)" } ?? lack
  }

  /// Sets the settings that this node reports to others.
  package func tell(settings: SharedSettings) { state.peers.settings = settings }

  package func reported(_ addresses: [Peer: String]) { state.peers.transport?.setReported(addresses) }

  /// The cluster ID in the log's metadata or, until that is written, in the configuration, committed or not. A log that
  /// is being copied belongs to its senders' cluster instead: its first configurations may be those of an abandoned
  /// cluster (``ForceNewCluster``).
  package var clusterID: String? {
    if let noted = state.affiliation.notedID { return noted }
    guard let members = state.cluster.members else { return nil }
    if members[peer] != nil { return members.clusterID }
    return state.peers.transport?.partnersClusterID ?? (state.affiliation.isUnclaimedCopy ? nil : members.clusterID)
  }

  /// Speaks to others from now on.
  ///
  /// - Parameter address: host:port where others reach this node.
  package func begin(address: String, transport: any PeerTransport) {
    state.peers.address = address
    state.peers.transport = transport
    transport.identity = PeerIdentity(peer: peer, clusterID: clusterID, address: address)
    if let members = state.cluster.members { transport.setMembers(members.members) }
    continueNewCluster()
  }

  package func change(_ change: MembershipChange, completion: @escaping (Result<Void, ChangeRefusal>) -> Void) {
    if let refusal = refusalForFiles(of: change) { return completion(.failure(refusal)) }
    ask(completion) { .change(change, $0) }
  }

  package func transferLeadership(
    to target: NodeID?, completion: @escaping (Result<Void, ChangeRefusal>) -> Void
  ) {
    proposeTurn()
    ask(completion) { .transferLeadership(to: target, $0) }
  }

  package func bootstrap(clusterID: String, completion: @escaping (Result<Void, ChangeRefusal>) -> Void) {
    if let noted = state.affiliation.notedID, noted != clusterID { return completion(.failure(.alreadyBootstrapped)) }
    let address = state.peers.address
    let founded = eventLoop.makePromise(of: Result<Void, ChangeRefusal>.self)
    ask(founded.succeed) { .bootstrap(clusterID: clusterID, address: address, $0) }
    // In the same turn, so that no member can be added and no record written before the version.
    beginVersion { founded.futureResult.assumeIsolated().whenSuccess(completion) }
  }

  func ask(_ completion: @escaping ReplicaState.ChangeCompletion, _ event: (RequestID) -> Event) {
    guard !state.shutdown.isClosed else { return completion(.failure(.notLeader(hint: nil))) }
    let request = state.steps.makeRequest()
    state.cluster.changes[request] = completion
    step(event(request))
  }

  // MARK: What the core says of it

  func answerChange(_ request: RequestID, _ result: Result<Void, ChangeRefusal>) {
    guard let completion = state.cluster.changes.removeValue(forKey: request) else { return }
    state.deliveries.add { completion(result) }
  }

  func roleChanged(to summary: RoleSummary) {
    let wasLeader = state.isLeader
    state.cluster.role = summary
    state.files.reports = [:]
    state.files.fullest = []
    state.files.holders = []
    state.files.silentMembers = []
    state.files.space.roleChanged(isLeader: state.isLeader)
    state.cluster.leaderlessSince = summary.leader == nil ? state.cluster.leaderlessSince ?? environment.now : nil
    if PlantedNodeFault.leaderKnowsCommittedOnly.isPlanted, state.isLeader { state.views.forgetUncommitted() }
    if wasLeader {
      stopTellingHistory()
      state.proposals.leadershipLost()
      noteLateChange()
    }
    metrics.role(summary, isSelf: summary.leader == peer)
    logger.info(
      "the node's role changed",
      metadata: [
        "role": "\(summary.role.rawValue)", "term": "\(summary.term)",
        "leader": "\(summary.leader.map(\.description) ?? "none")",
      ])
    reviewStall()
    reviewMembership()
    if state.isLeader { state.deliveries.add { self.reviewClock() } }
    if summary.leader != nil { tellLeaderWaiters() }
  }

  func configurationChanged(to entry: ConfigurationHistory.Entry?, isCommitted: Bool) {
    state.cluster.members = entry?.configuration
    changeClocks { $0.setMembers(entry?.configuration) }
    if entry != nil { state.affiliation.isUnclaimedCopy = false }
    state.peers.transport?.identity.clusterID = clusterID
    state.peers.transport?.setMembers(entry?.configuration.members ?? [])
    reviewMembership()
    reportHealth()
    guard isCommitted, let configuration = entry?.configuration else { return }
    logger.notice("the members of the cluster", metadata: ["members": "\(configuration.summary)"])
    newClusterCommitted(configuration)
    guard state.affiliation.notedID == nil, let id = clusterID else { return }
    state.affiliation.notedID = id
    storage.submit { (writer) throws(LogWriterError) in try writer.submitClusterID(id) }
  }

  func reportHealth() {
    let current = standing
    if current == .ready { state.readers.hasHadFiles = true }
    health.report(current)
  }

  /// The entries that name merged files arrive before ``MergeWorker`` has looked for those files.
  private var awaitsFirstFiles: Bool {
    guard !state.readers.hasHadFiles, !state.isLeader, case let manifest = state.views.committed.manifest,
      !manifest.files.isEmpty
    else { return false }
    return !log.merged.serves(manifest)
  }

  private var standing: ClusterHealth.Standing {
    guard state.cluster.members?[peer] != nil else { return clusterID == nil ? .inNoCluster : .notMember }
    if state.readers.hasDiverged { return .diverged("\(Self.divergence): \(Self.divergenceRemedy)") }
    guard state.cluster.role.leader != nil else { return .noLeader }
    if let oldVersion { return .oldVersion(oldVersion.refusal) }
    if state.disk.isStalled, !state.isLeader { return .diskStalled }
    // Up to 0.5.0, full members deleted segments of `log` by themselves, and such a member must get ready after its upgrade.
    let lost = state.views.proposed.topics?.isUnused == true ? nil : lostSegments
    // A leader that lacks files hands over if it can; if nobody has them, clients must still get to the rest.
    if let lack = state.files.damage ?? lost ?? state.files.lack, !state.isLeader { return .lacksFiles(lack) }
    if let missing = state.readers.missing { return .behind(missing: missing, why: state.disk.cause) }
    if state.files.completeness == .awaitsEntries, !state.isLeader { return .unconfirmed }
    if awaitsFirstFiles { return .lacksFiles("it has yet to fetch the merged files") }
    // Writers need the leader, whatever it can read.
    let isWritable = state.isLeader && lastKnownVersion >= .oldestServed
    return state.readers.reportedFreshness == .fresh || isWritable ? .ready : .unconfirmed
  }

  // MARK: Waiting for a leader

  /// Runs `action` once this node follows a leader or leads.
  package func whenLed(_ action: @escaping () -> Void) {
    if state.cluster.role.leader == nil { state.cluster.leaderWaiters.append(action) } else { action() }
  }

  private func tellLeaderWaiters() {
    let waiters = state.cluster.leaderWaiters
    state.cluster.leaderWaiters = []
    for waiter in waiters { state.deliveries.add(waiter) }
  }
}

extension Raft.Configuration {
  /// For a log line.
  var summary: String {
    members.map { "\($0.peer.id)=\($0.address)\($0.role == .learner ? " (learner)" : "")" }.joined(separator: ", ")
  }
}
