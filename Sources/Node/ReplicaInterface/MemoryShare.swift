/// The part of its usual size that each of a node's budgets gets, so that all fit into the memory of its container.
package struct MemoryShare: Hashable, Sendable {
  /// With this much, every budget has its usual size.
  package static let ampleBytes = 1 << 30
  /// Below this, the budgets cannot shrink enough.
  package static let leastBytes = 256 << 20
  /// This does not shrink: the idle process, the tail cache, and one batch that is being decompressed.
  private static let fixedBytes = 160 << 20
  /// A budget of 64 MiB still holds a few of the largest ordinary batches.
  private static let leastFraction = 1.0 / 16

  package static let full = MemoryShare(limitBytes: nil)

  /// It is nil if the process has no limit.
  package let limitBytes: Int?
  private let fraction: Double

  package init(limitBytes: Int?) {
    self.limitBytes = limitBytes
    let free = Double((limitBytes ?? Self.ampleBytes) - Self.fixedBytes)
    fraction = min(max(free / Double(Self.ampleBytes - Self.fixedBytes), Self.leastFraction), 1)
  }

  /// Whether the budgets have their usual sizes.
  package var isAmple: Bool { fraction == 1 }

  package func of(_ usual: Int) -> Int { Int(Double(usual) * fraction) }
}
