import KubernetesClient

extension Reconciler {
  /// An election may choose an unfit server, and no watch reports that.
  private static let unfitVoterInterval = Duration.seconds(2)

  /// Nodes are not watched, and a pod that stays unready becomes a failure by time alone.
  func untilServersAreChecked(_ assessment: Assessment) -> Duration? {
    guard let situation = assessment.valid?.situation else { return nil }
    if situation.hasUnfitVoter { return Self.unfitVoterInterval }
    guard situation.observation.pods.contains(where: { !$0.isReady }) else { return nil }
    let waits = situation.wanted.compactMap(situation.replacementTime).map { $0 - situation.observation.time }
    return (waits.filter { $0 > 0 }.map { Duration.seconds($0) } + [Self.foreignObjectInterval]).min()
  }
}
