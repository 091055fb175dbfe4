import NodeSimulation
import Synchronization

/// A run without a planted fault. It takes seconds, so tests that need the same seed share its result.
struct SoundRun: Hashable {
  private final class Slot: Sendable {
    let result = Mutex<Result<World.Outcome, any Error>?>(nil)
  }

  private static let slots = Mutex<[SoundRun: Slot]>([:])

  var seed: UInt64
  var isTiered = false
  var producerPairs: Int?

  /// - Throws: if the run breaks a promise.
  @discardableResult
  func check() throws -> World.Outcome {
    let slot = Self.slots.withLock { slots in
      let slot = slots[self] ?? Slot()
      slots[self] = slot
      return slot
    }
    return try slot.result.withLock { known in
      let result =
        known ?? Result { try World.run(seed: seed, isTiered: isTiered, planting: nil, producerPairs: producerPairs) }
      known = result
      return try result.get()
    }
  }
}
