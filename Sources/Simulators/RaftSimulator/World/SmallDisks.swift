import SimulatorCore

/// Disks that clients fill, and that nothing but retention empties.
struct SmallDisks: Sendable {
  /// Bytes of batches that each has space for. Entries without records have space besides, which a log keeps for them.
  let capacities: [Int]
  /// The number of bytes that retention keeps.
  let keptBytes: Int
  /// Whether records are due from the beginning; else only some time after everything has healed, and until then all is full and is to
  /// be read.
  let isDueAtOnce: Bool

  /// Longer than `longestSilence`.
  static let delay = UInt64.seconds(45)
  /// For how long no read may be answered when all nodes are well: some elections that lead to nothing.
  static let longestSilence = UInt64.seconds(40)
  /// The disk space that must be free before a log takes records again: several batches of the simulated clients.
  static let returningBytes = 600

  /// Draws small disks for some runs; nil for the others. It uses a seed of its own, so that the rest of the plan is
  /// the same with or without them.
  init?(seed: UInt64, slots: Int) {
    var dice = Dice(seed: seed ^ 0x4655_4C4C)
    guard dice.chance(perMille: 125) else { return nil }
    let capacity = dice.within(2000...6000)
    capacities = (0..<slots).map { _ in capacity + dice.below(300) }
    keptBytes = capacity / 3
    isDueAtOnce = dice.chance(perMille: 500)
  }
}
