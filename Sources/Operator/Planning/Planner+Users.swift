import KubernetesClient

extension Planner {
  /// Passwords, and the settings of ProgLogUsers that cannot be applied.
  func userSettings(_ situation: Situation) -> [Step] {
    let builder = situation.builder
    let invalid = builder.inputs.teams.accepted.compactMap { user in
      user.settings.problem.map { builder.step(.refuse, of: user, .invalidSpec, because: $0.description) }
    }
    let quotas = builder.quotas.refused.map { user, limit in
      builder.step(.refuse, of: user, .tooManyUsers, because: "\(limit) can have quotas: remove spec.quotas")
    }
    return invalid + quotas + Logins(builder, situation.observation).steps
  }
}

extension ObjectBuilder {
  /// The object of that type with the user's name, in the user's namespace.
  func reference(_ type: ResourceType, of user: TeamUser) -> ObjectReference {
    ObjectReference(
      type: type, name: user.key.name, namespace: user.key.namespace == identity.namespace ? nil : user.key.namespace)
  }

  func step(_ action: Step.Action, of user: TeamUser, _ reason: Step.Reason, because: String) -> Step {
    Step(action: action, object: reference(.progLogUser, of: user), reason: reason, because: because, user: user.key)
  }
}

extension Step {
  /// Whether it belongs in the log's status and metrics. The steps of a team do not, even in the log's own namespace.
  var isOfLog: Bool { object.namespace == nil && user == nil }
}

extension [Step] {
  /// `Ready` of a ProgLogUser for which a step is left; nil if there is none.
  func condition(ofUser user: ObjectKey) -> Condition? {
    first { $0.user == user }.map {
      Condition(.ready, false, $0.refusal == nil ? $0.reason.rawValue : "StepFailed", $0.sentence)
    }
  }
}
