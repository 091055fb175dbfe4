import KubernetesClient

/// A change of the pods that can still be taken back: the state machine that gives it to one server after the other.
///
/// The StatefulSet keeps the former template, so that a pod that is lost returns as it was, even without an operator. It
/// has the new one only while the pod of a single server is replaced.
///
///     between → opening → proving → between … → no rollout
///                  ↓         ↓
///                   failing → takenBack
///
/// Each pass derives the phase from `status.rollout` and the pods. A try and a failure are in the status before any pod
/// is stopped for them. The transitions are in Planning/Rollout+Transitions.swift.
struct Rollout: Equatable {
  typealias Try = StatusObject<LogSchema.AwaitedPod>
  typealias Failure = StatusObject<LogSchema.RolloutFailure>

  enum Phase: Equatable {
    /// The change waits for its turn among the logs.
    case waiting
    /// The next server may try it.
    case between
    /// The StatefulSet has the new template until this server has a pod of it.
    case opening(Try)
    /// This server has the change, and must become ready and stay so.
    case proving(Try)
    case failing(Failure)
    case takenBack(Failure)
    /// The former pods could not run any more. The rollout ends once the StatefulSet has the new template.
    case irreversible
  }

  var phase = Phase.between
  var fallback: Fallback
  var wanted: StoredTemplate
  /// The spec from before the change; nil if no operator has recorded it.
  var formerSpec: JSONValue?
  /// Whether a quota has no room for a placeholder beside the new pod.
  let omitsPlaceholders: Bool
  let formerMarks: StoredTemplate.Marks
  let wantedMarks: StoredTemplate.Marks

  /// The template that the StatefulSet keeps instead of the spec's.
  var keptTemplate: StoredTemplate? {
    switch phase {
    case .opening, .irreversible: nil
    case .waiting, .between, .proving, .failing, .takenBack: fallback.stored
    }
  }

  /// Whether the servers are to get the change.
  var isAdvancing: Bool {
    switch phase {
    case .between, .opening, .proving, .failing: true
    case .waiting, .takenBack, .irreversible: false
    }
  }

  var currentTry: Try? {
    switch phase {
    case .opening(let current), .proving(let current): current
    default: nil
    }
  }

  var isOpening: Bool { if case .opening = phase { true } else { false } }

  /// The failure for which the former template is in force.
  var failure: Failure? { if case .takenBack(let failure) = phase { failure } else { nil } }

  /// Whether the change makes a difference to this pod. One of the readers alone makes none to a voter.
  func concerns(_ pod: KubernetesObject) -> Bool { wantedMarks[pod] != formerMarks[pod] }

  func hasChange(_ pod: KubernetesObject) -> Bool { concerns(pod) && pod.templateMark == wantedMarks[pod] }
  func lacksChange(_ pod: KubernetesObject) -> Bool { pod.templateMark != wantedMarks[pod] }
  func hasFormerTemplate(_ pod: KubernetesObject) -> Bool { pod.templateMark == formerMarks[pod] }
}
