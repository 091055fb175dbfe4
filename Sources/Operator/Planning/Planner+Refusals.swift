import KubernetesClient

/// Steps that the API server or a server refuses for good: told in its words, and in the way of those alone that need them.
extension Planner {
  func heldBackByRefusals(_ steps: [Step], _ observation: Observation) -> [Step] {
    guard !observation.refusals.isEmpty || observation.podRefusal != nil else { return steps }
    let refused = steps.filter { observation.refusals[$0.action] != nil }
    return steps.map { step in
      guard step.isExecutable || step.triesChange else { return step }
      var step = step
      if case .restart = step.action, let words = observation.podRefusal {
        step.triesChange = false
        step.refusal = "its new pod would be rejected: \(words)"
        step.heldBackBy = "Kubernetes must accept a pod with the new template"
      } else if let words = observation.refusals[step.action] {
        step.refusal = words
        step.heldBackBy = "it was rejected and will be retried within a minute: \(words)"
      } else if let needed = refused.first(where: step.needs) {
        step.heldBackBy = "\(needed.object) must be applied first, but was rejected"
      }
      return step
    }
  }
}

extension Planner {
  /// How long the StatefulSet's controller has to make its pods before somebody asks why it does not. In seconds.
  private static let podGrace: Int64 = 5

  /// A server that needs a new pod, because it is about to be stopped or has none, and that pod's template unless it is
  /// the StatefulSet's.
  func podToTry(_ steps: [Step], _ situation: Situation) -> (ordinal: Int, template: JSONValue?)? {
    guard let statefulSet = situation.statefulSet, !statefulSet.isBeingDeleted else { return nil }
    let stopped = steps.first { if case .restart = $0.action { $0.isExecutable || $0.triesChange } else { false } }
    if let stopped, let ordinal = situation.ordinal(of: stopped.object.name) {
      let wanted = stopped.triesChange ? situation.rollout?.wanted : nil
      return (ordinal, situation.readerTemplate(ordinal, from: wanted) ?? wanted?.template)
    }
    let age = statefulSet.creationSeconds.map { situation.observation.time - $0 }
    guard age.map({ $0 >= Self.podGrace }) ?? true else { return nil }
    let missing = (0..<(situation.currentReplicas ?? 0)).first {
      situation.observation[.pod, situation.podName($0)] == nil
    }
    return missing.map { ($0, .none) }
  }
}

extension Step {
  /// Whether it would do harm without another one: pods would start without what they mount, with other settings than the template
  /// says, or open to everybody.
  func needs(_ other: Step) -> Bool {
    guard object.type == .statefulSet, other.object.namespace == nil else { return false }
    switch other.object.type {
    case .configMap, .serviceAccount: return true
    case .secret: return other.object.name == Names.serverSecret(object.name)
    case .networkPolicy: if case .create = action { return true } else { return false }
    default: return false
    }
  }
}
