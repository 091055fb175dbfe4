/// The work that follows the clients in a run with tiering. The seed's remainder chooses it, so that a search can keep to one.
package enum TieredDrill: Sendable {
  case none
  /// ``TierDrill/run()``
  case faultyStore
  /// ``TierDrill/spoilBeforeEviction()``
  case spoiledUpload
  /// ``HoldDrill``
  case hold
  /// ``CopyDrill``
  case copy

  private static let cycle: [TieredDrill] = [
    .none, .faultyStore, .spoiledUpload, .faultyStore, .hold, .none, .faultyStore, .copy,
  ]

  package init(seed: UInt64) { self = Self.cycle[Int(seed % UInt64(Self.cycle.count))] }
}
