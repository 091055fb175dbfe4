import SimulatorCore

/// Disks that clients and other processes fill, and that nothing but retention empties.
struct SmallDisks: Sendable {
  /// The bytes of batches that each has space for. Entries without records have space besides, which a log keeps for them.
  let capacities: [Int]
  /// The simulated logs have no segments, so retention and the other sizes count in these units.
  let unitBytes: Int
  /// The time after healing from which records expire; nil: they do from the beginning.
  private(set) var retentionDelay: UInt64?

  /// For how long no read may be answered when all nodes are well: some elections that lead to nothing.
  static let longestSilence = UInt64.seconds(40)
  /// Retention begins this long after the last deadline for reads, so that it cannot be what gets them answered.
  private static let margin = UInt64.seconds(5)
  /// The disk space that must be free before a log takes records again: more than a batch of the simulated clients.
  static let returningBytes = 300
  private static let unitsPerDisk = 10

  /// The number of bytes that retention keeps.
  var keptBytes: Int { 2 * unitBytes }
  /// Another process keeps no more for good. Any more, and retention could not free enough for producers.
  var mostForeignBytes: Int { 4 * unitBytes }

  /// Draws small disks for some runs; nil for the others. It uses a seed of its own, so that the rest of the plan is
  /// the same with or without them.
  init?(seed: UInt64, slots: Int) {
    var dice = Dice(seed: seed ^ 0x4655_4C4C)
    guard dice.chance(perMille: 125) else { return nil }
    let capacity = dice.within(4000...7000)
    capacities = (0..<slots).map { _ in capacity + dice.below(300) }
    unitBytes = capacity / Self.unitsPerDisk
    retentionDelay = dice.chance(perMille: 500) ? nil : Self.longestSilence + Self.margin
  }

  /// The deadline for reads may begin only after this wait.
  mutating func delayRetention(by wait: UInt64) { retentionDelay? += wait }
}
