import KubernetesClient
import ProgLogClient

/// Holds on retention and merges. The servers keep the hold; annotations name it by its end, so each takes effect once, and one that
/// is copied to a restored log does not end that log's hold.
extension Planner {
  func hold(_ situation: Situation) -> [Step] {
    let annotations = situation.observation.resource.annotations
    for name in [Names.holdUntilAnnotation, Names.resumeAnnotation] {
      guard let text = annotations[name], OperatorClock.seconds(of: text) == nil else { continue }
      let because = "the annotation \(name) must be a time such as 2026-11-21T15:04:05Z"
      return [refuse(.holdInvalid, progLog(situation), because: because)]
    }
    guard let pod = situation.cluster.leaderPod, let leader = situation.cluster.leader else { return [] }
    let resumed = annotations[Names.resumeAnnotation].flatMap(OperatorClock.seconds(of:))
    let (last, inForce) = (leader.retention?.hold, leader.retention?.holdInForce)
    // Also one that logctl or a full disk has ended has been carried out.
    if let wanted = annotations[Names.holdUntilAnnotation].flatMap(OperatorClock.seconds(of:)),
      wanted > situation.observation.time, wanted != resumed, wanted != last?.until, wanted > inForce?.until ?? 0
    {
      let because = "the annotation \(Names.holdUntilAnnotation) asks for a hold"
      return [administer(.setHold(until: wanted, at: pod), pod, .holdChanged, because: because)]
    }
    guard let resumed, resumed == inForce?.until else { return [] }
    return [
      administer(
        .endHold(until: resumed, at: pod), pod, .holdChanged,
        because: "the annotation \(Names.resumeAnnotation) names the hold")
    ]
  }

  /// `status.heldUntil`. While no leader answers, the last one stays.
  func describeHold(_ situation: Situation, in status: inout LogStatus) {
    guard let leader = situation.cluster.leader else { return }
    status.heldUntil = leader.retention?.holdInForce.map { StatusTime(seconds: $0.until) }
  }

  /// nil for a log that was never held.
  func held(_ assessment: Assessment) -> Condition? {
    let previous = assessment.observation.status.condition(.held)
    guard let leader = assessment.valid?.situation.cluster.leader else { return previous }
    if let hold = leader.retention?.holdInForce {
      return Condition(
        .held, true, hold.state == .restored ? "Restored" : "HoldRequested",
        "retention and merges are on hold until \(hold.endText); to end the hold, set the annotation "
          + "\(Names.resumeAnnotation) to that time")
    }
    return previous.map { _ in Condition(.held, false, "HoldEnded", "retention and merges go on") }
  }
}

extension RetentionReport.Hold {
  fileprivate var endText: String { OperatorClock { [until] in until }.text() }
}
