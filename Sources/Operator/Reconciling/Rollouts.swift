import KubernetesClient
import Synchronization

/// The turns of all logs, for the workers of this process. It alone acts, so that what it remembers is enough.
final class Rollouts: Sendable {
  private let turns = Mutex<RolloutTurns?>(nil)

  func turn(of assessment: Assessment, _ planner: Planner, in view: ObjectCache) -> RolloutTurns.Turn {
    let observation = assessment.observation
    let look = planner.rolloutWish(assessment)
    return update(view) { $0.turn(of: observation.resource.key, look, at: observation.time) }
  }

  func decline(_ log: ObjectKey) { turns.withLock { $0?.decline(log) } }

  /// One that is gone, or that is not ours to serve.
  func forget(_ log: ObjectKey, in view: ObjectCache) { update(view) { $0.forget(log) } }

  /// The log that is to be looked at next for the sake of its turn.
  func next() -> ObjectKey? { turns.withLock { $0?.next() } }

  private func update<Result: Sendable>(_ view: ObjectCache, _ change: (inout RolloutTurns) -> Result) -> Result {
    turns.withLock { turns in
      var current = turns ?? RolloutTurns(Set((view.stores[.progLog] ?? []).flatMap(\.keys)))
      defer { turns = current }
      return change(&current)
    }
  }
}
