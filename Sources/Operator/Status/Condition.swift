import KubernetesClient

/// A condition of the status, as Kubernetes' API conventions have it.
struct Condition: Sendable, Hashable {
  enum Kind: String, StatusValue {
    case ready = "Ready"
    case progressing = "Progressing"
    case degraded = "Degraded"
    case reconciling = "Reconciling"
    case stalled = "Stalled"
    case problemReported = "ProblemReported"
    case resizing = "Resizing"
    case held = "Held"
    case grantsOverlap = "GrantsOverlap"
    case open = "Open"
  }

  var type: Kind
  var isTrue: Bool
  var reason: String
  var message: String

  init(_ type: Kind, _ isTrue: Bool, _ reason: String, _ message: String) {
    self.type = type
    self.isTrue = isTrue
    self.reason = reason
    self.message = message
  }

  var statusText: String { isTrue ? "True" : "False" }

  func hasReason(_ reason: Step.Reason) -> Bool { self.reason == reason.rawValue }
}

struct ConditionSchema: StatusSchema {
  let type = StatusField<Condition.Kind>("type")
  let status = StatusField<String>("status")
  let reason = StatusField<String>("reason")
  let message = StatusField<String>("message")
  let observedGeneration = StatusField<Int64>("observedGeneration")
  let lastTransitionTime = StatusField<String>("lastTransitionTime")
}

/// The fields that the statuses of all our resources have.
protocol ResourceSchema: StatusSchema {
  var observedGeneration: StatusField<Int64> { get }
  var conditions: StatusField<[StatusObject<ConditionSchema>]> { get }
}

/// The status of one of our resources whose kind does not matter.
typealias CommonStatus = StatusObject<CommonSchema>

struct CommonSchema: ResourceSchema {
  let observedGeneration = StatusField<Int64>("observedGeneration")
  let conditions = StatusField<[StatusObject<ConditionSchema>]>("conditions")
}

extension StatusObject where Schema: ResourceSchema {
  var ready: Condition? { condition(.ready) }

  /// The generation of the spec that `Ready` refers to.
  var readyGeneration: Int64? { entry(.ready)?.observedGeneration }

  func condition(_ type: Condition.Kind) -> Condition? {
    entry(type).map { Condition(type, $0.status == "True", $0.reason ?? "", $0.message ?? "") }
  }

  /// Returns when a condition appeared or last turned, in seconds since 1970.
  func transitionTime(of type: Condition.Kind) -> Int64? {
    entry(type)?.lastTransitionTime.flatMap(OperatorClock.seconds(of:))
  }

  /// Replaces all conditions, and records the generation of the resource as observed.
  /// - Parameter readyGeneration: The generation that `Ready` refers to, if it is an earlier one.
  mutating func setConditions(
    _ conditions: [Condition], of resource: KubernetesObject, now: String, readyGeneration: Int64? = nil
  ) {
    self.observedGeneration = resource.generation
    self.conditions = conditions.map { condition in
      var entry = StatusObject<ConditionSchema>()
      entry.type = condition.type
      entry.status = condition.statusText
      entry.reason = condition.reason
      entry.message = condition.message
      entry.observedGeneration = (condition.type == .ready ? readyGeneration : nil) ?? resource.generation
      // A time that was rewritten in each pass would cause the next pass (strimzi#13079).
      let previous = Self(of: resource).entry(condition.type)
      entry.lastTransitionTime = (previous?.status == entry.status ? previous?.lastTransitionTime : nil) ?? now
      return entry
    }
  }

  private func entry(_ type: Condition.Kind) -> StatusObject<ConditionSchema>? {
    self.conditions?.first { $0.type == type }
  }
}
