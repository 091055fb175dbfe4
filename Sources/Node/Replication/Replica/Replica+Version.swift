package import LogFormat
import Logging
import NIOCore
import Raft
package import ReplicaInterface

/// The gate for clients. Below ``ClusterVersion/oldestServed``, a node replicates and votes, but ``refusalToProduce`` refuses every
/// write, and ``confirmEnd(completion:)`` every read. So nothing else needs to know the rules of earlier versions.
extension Replica {
  package var clusterVersion: ClusterVersion { state.views.committed.clusterVersion ?? .log }

  /// Until this node knows what is committed, it is the version of its whole log.
  var lastKnownVersion: ClusterVersion { state.views.committed.lastKnownVersion }

  var proposedVersion: ClusterVersion { state.views.proposed.clusterVersion ?? lastKnownVersion }

  /// The version of a cluster that waits to be raised. It is nil on a node that is only copying the old part of a log.
  var oldVersion: ClusterVersion? { state.cluster.hasOldVersion ? lastKnownVersion : nil }

  package func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) {
    confirmCopy { [self] result in
      completion(result.flatMap { lastKnownVersion < .oldestServed ? .failure(.oldVersion(lastKnownVersion)) : result })
    }
  }

  /// Call it when this node has all that the leader has committed.
  func noteConfirmedVersion() {
    guard proposedVersion < .oldestServed, !state.cluster.hasOldVersion else { return }
    state.cluster.hasOldVersion = true
    reportHealth()
    // A leader raises the version in a moment, or says why it cannot.
    guard !state.isLeader else { return }
    logger.warning(
      "this node serves no clients",
      metadata: ["why": "\(lastKnownVersion.obsolescence)", "what_to_do": "\(ClusterVersion.remedyForObsolescence)"])
  }

  /// Call it when the committed version may have changed, and once a second for the change that a snapshot makes.
  func reviewVersion() {
    guard state.cluster.awaitsVersion, lastKnownVersion >= .oldestServed else { return }
    state.cluster.awaitsVersion = false
    if exchange(&state.cluster.hasOldVersion, with: false), !state.isLeader {
      logger.notice("the cluster's version was raised", metadata: ["version": "\(lastKnownVersion)"])
    }
    reportFreshness()
    reportHealth()
  }

  /// Runs `completion` once this node, the only voter, leads. Without other members, it has raised an old version by then.
  package func whenServing(_ completion: @escaping () -> Void) {
    whenLed { [self] in
      if state.cluster.members?.members.count == 1 { beginVersion(completion) } else { completion() }
    }
  }

  /// Proposes the first version that is served, on a leader that has no other member to ask.
  func beginVersion(_ completion: @escaping () -> Void) {
    // A bootstrap that was refused says so itself.
    guard state.isLeader, proposedVersion < .oldestServed else { return completion() }
    // A crash may come between the two entries of a bootstrap.
    let isNew = lastIndexAtStart <= LogIndex(1)
    let version = isNew ? configuration.initialClusterVersion : .oldestServed
    func finish(_ error: ProduceError?) {
      if let error {
        logger.warning("cannot raise the cluster's version yet", metadata: ["why": "\(error)"])
      } else if !isNew {
        logger.notice("raised the cluster's version", metadata: ["version": "\(version)"])
      }
      completion()
    }
    propose([RecordBatch(clusterVersion: version)]) { error in
      if let error { finish(error) } else { self.whenCommittedIsReadable(finish) }
    }
    // The history of the clocks may have waited for a version that can store it.
    if !isNew { reviewClock() }
  }
}
