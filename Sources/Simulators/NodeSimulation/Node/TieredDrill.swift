import SimulatorCore

/// The work that follows the clients in a run with tiering.
package enum TieredDrill: String, Sendable {
  case none
  /// ``TierDrill/run()``
  case faultyStore
  /// ``TierDrill/spoilBeforeEviction()``
  case spoiledUpload
  /// ``HoldDrill``
  case hold
  /// ``CopyDrill``
  case copy

  private static let weighted: [TieredDrill] = [
    .none, .faultyStore, .spoiledUpload, .faultyStore, .hold, .none, .faultyStore, .copy,
  ]

  init(seed: UInt64) {
    var dice = Dice(seed: seed, stream: "drill")
    self = Self.weighted[dice.below(Self.weighted.count)]
  }
}
