import KubernetesClient
import ProgLogClient

/// The timer of `spec.replaceAfter`. It runs only while the operator sees a quorum work without the server, because
/// the length of an outage of everything says nothing about the node that is slowest to boot.
extension Situation {
  /// The operator looks every 20 s while a pod is down, so a longer gap means that it was away. In seconds.
  static let longestWatchedGap: Int64 = 120

  /// The memory for the next pass.
  var replacementMemory: ReplacementMemory {
    var memory = ReplacementMemory()
    for ordinal in wanted {
      if let absence = absence(ordinal), let uid = claim(ordinal)?.uid { memory.absences[uid] = absence }
    }
    memory.mayKeepVolumes =
      observation.volumeAccess == .untried
      ? observation.memory.mayKeepVolumes
      : !observation.keptVolumes.isEmpty || wanted.contains(where: mayLoseClaim)
    return memory
  }

  func isOverdue(_ ordinal: Int) -> Bool { absence(ordinal).map { $0.seconds >= spec.replaceAfter ?? .max } ?? false }

  /// When `spec.replaceAfter` ends for a server whose timer is running, in seconds since 1970.
  func replacementTime(_ ordinal: Int) -> Int64? {
    guard let delay = spec.replaceAfter, let absence = absence(ordinal), absence.term != nil else { return nil }
    return observation.time + delay - absence.seconds
  }

  private func absence(_ ordinal: Int) -> ReplacementMemory.Absence? {
    guard spec.replicas > 1, !spec.isHibernated, wanted.contains(ordinal), let outage = outage(ordinal),
      let claim = claim(ordinal)
    else { return nil }
    // A cache may still show the lost pod beside the claim of its successor.
    guard (claim.creationSeconds ?? .min) <= outage.since else { return nil }
    let others = soundVoters.count { $0 != podName(ordinal) }
    var absence = ReplacementMemory.Absence(
      seenAt: observation.time, term: others >= cluster.quorum ? cluster.leader?.term : nil)
    guard let last = observation.memory.absences[claim.uid] else { return absence }
    let gap = observation.time - last.seenAt
    let counts = absence.term != nil && absence.term == last.term && (0...Self.longestWatchedGap).contains(gap)
    // The node may have been back between two looks.
    absence.seconds = max(0, min(last.seconds + (counts ? gap : 0), observation.time - outage.since))
    return absence
  }
}
