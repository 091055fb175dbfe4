import NodeSimulation
import SimulatorCore
import Synchronization

/// A run without a planted fault. It takes seconds, so tests that need the same seed share its result.
enum SoundRun {
  private final class Slot: Sendable {
    let result = Mutex<Result<World.Outcome, any Error>?>(nil)
  }

  private static let slots = Mutex<[RunPlan: Slot]>([:])

  /// - Throws: if the run breaks a promise.
  @discardableResult
  static func check(_ plan: RunPlan) throws -> World.Outcome {
    let slot = Self.slots.withLock { slots in
      let slot = slots[plan] ?? Slot()
      slots[plan] = slot
      return slot
    }
    return try slot.result.withLock { known in
      let result = known ?? Result { try World.run(plan) }
      known = result
      return try result.get()
    }
  }

  /// Throws unless the pinned runs keep every promise, and still meet these situations.
  static func meet(_ situations: Set<String>, in group: String, from start: RunPlan) async throws {
    try await PinnedSeeds.shared.meet(situations, in: group, from: start) { Set(try check($0).coverage.keys) }
  }
}
