import KubernetesClient

extension TeamStatus {
  /// Reasons for which a resource is not ready that need nobody's attention: the operator is at work, or was asked not to be.
  private static let ordinaryReasons: Set<String> = {
    let steps: [Step.Reason] = [
      .missing, .specChanged, .outdated, .certificateMissing, .certificateExpiring, .certificateNamesChanged,
      .certificateAuthorityChanged, .authorityRoll, .addressChanged, .addressPending, .trustSpreading,
      .passwordsChanged, .passwordPending, .configurationPending, .adopted,
    ]
    return Set(steps.map(\.rawValue) + [changingReason, MirrorHealth.Reason.starting.rawValue] + lastingReasons)
  }()

  /// Those that end when a person has acted.
  private static let lastingReasons = [
    pausedReason, TeamRefusal.Reason.awaitingMirror.rawValue, MirrorHealth.Reason.suspended.rawValue,
  ]

  /// Whether a reason of `Ready` ends by itself within moments, so that the operator's log can leave it out.
  static func isPassing(_ ready: Condition, after previous: Condition?) -> Bool {
    !ready.isTrue && !lastingReasons.contains(ready.reason)
      && severity(of: ready, after: previous) == .normal
  }

  /// The severity of the event that reports a new reason of `Ready`.
  /// - Parameter previous: the condition before; nil: the resource is new.
  static func severity(of ready: Condition, after previous: Condition?) -> EventRecorder.Severity {
    let reason = ready.reason
    if reason == outsideSpecReason { return .warning }
    if ready.isTrue || ordinaryReasons.contains(reason) { return .normal }
    // A resource that is applied together with its log or its topics waits for them. One that was served has lost something.
    let awaited: [TeamRefusal.Reason] = [.logNotReady, .topicMissing]
    let isWaiting = awaited.map(\.rawValue).contains(reason) && previous?.isTrue != true
    return isWaiting ? .normal : .warning
  }
}
