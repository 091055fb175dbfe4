import CommitLog
import LogFormat
package import NIOCore
import Raft
package import ReplicaInterface
import ReplicatedState

extension Replica {
  package var leaderStatus: LeaderStatus {
    LeaderStatus(
      term: state.cluster.role.term, leaderlessSince: state.cluster.leaderlessSince,
      unconfirmedSince: state.readers.unconfirmedSince, knowsMembers: state.cluster.members != nil)
  }

  /// nil unless this node leads other members.
  package func takeLinkSample() -> LinkShare.Sample? {
    guard state.isLeader, hasOtherVoters else { return nil }
    let proposed = state.files.space.proposedBytes
    return LinkShare.Sample(
      proposedBytes: proposed, committedBytes: proposed - min(proposed, UInt64(state.core.status.uncommittedBytes)),
      isTransmitting: exchange(&state.peers.isTransmitting, with: false))
  }

  package var dataDirectory: String { log.path }

  package func surveyDisk(updating previous: DiskSurvey) -> EventLoopFuture<DiskSurvey>? {
    guard let committed = state.views.committed.state else { return nil }
    // The committed view skips the records of `log`, and so their bytes. What is not committed yet takes space too.
    let stored = state.views.proposed.state ?? committed
    return environment.runBlocking { [log, end = state.views.end, ages = ages ?? Ages(at: environment.time)] in
      var survey = previous.log
      try survey.update(log, stored, end: end, ages: ages)
      return DiskSurvey(log: survey, volume: log.volume)
    }
  }
}
