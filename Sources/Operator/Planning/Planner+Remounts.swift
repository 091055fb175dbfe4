import KubernetesClient
import ProgLogClient

/// Restarts servers whose file systems grow only when they are mounted again.
///
/// A roll waits until all servers are ready and caught up, which full ones never are (strimzi#7484).
extension Planner {
  /// The next such restart, or the hand-over before it.
  func remounts(_ situation: Situation) -> [Step] {
    func order(_ ordinal: Int) -> Int { rank(situation.podName(ordinal), ordinal, situation.cluster) }
    let due = situation.ordinals.filter(situation.needsRemount).sorted { order($0) < order($1) }
    let steps = due.compactMap { remount($0, situation) }
    return (steps.first(where: \.isExecutable) ?? steps.first).map { [$0] } ?? []
  }

  private func remount(_ ordinal: Int, _ situation: Situation) -> Step? {
    guard let pod = situation.pod(ordinal), !pod.isBeingDeleted, !situation.lacksKubelet(pod) else { return nil }
    let cluster = situation.cluster
    let why = "its file system grows only when it is mounted again"
    var step: Step
    if cluster.reports[pod.name] == nil, !pod.isReady {
      step = repair(pod, why, situation)
    } else if cluster.isStoppedByFullDisk(pod.name) {
      step = restart(pod, .resizePending, asSeen: false, because: "it is full, and \(why)")
      step.heldBackBy = coming(situation).map { "one at a time: Pod \($0) must come up first" }
    } else {
      step = roll(pod, why, situation)
      // No voter waits for a reader, which may be away for good.
      let peers = situation.ordinals.filter { situation.voting.contains($0) || !situation.voting.contains(ordinal) }
      let away = peers.first {
        $0 != ordinal && situation.pod($0)?.isReady != true && cluster.reports[situation.podName($0)]?.hasSpace != false
      }
      let turn = away.map { "one at a time: Pod \(situation.podName($0)) must be ready first" }
      step.heldBackBy = step.heldBackBy ?? cluster.changeInFlight ?? turn
    }
    step.reason = .resizePending
    step.heldBackBy = situation.obstacle(toRestarting: ordinal) ?? step.heldBackBy
    return step
  }
}

extension ClusterState {
  /// Whether a server adds nothing to a quorum because it has no space.
  fileprivate func isStoppedByFullDisk(_ pod: String) -> Bool {
    guard reports[pod]?.hasSpace == false, pod != leaderPod, !followsUnseenLeader else { return false }
    return member(pod).map { !isCaughtUp($0) || $0.progress?.refusesEntries == true } ?? true
  }
}
