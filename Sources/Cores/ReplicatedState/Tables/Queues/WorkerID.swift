/// Identifies the holder of locks: a share consumer of Kafka's, or one receive of the other protocols.
package struct WorkerID: RawRepresentable, Hashable, Sendable {
  private static let memberBit: UInt64 = 1 << 63

  package let rawValue: UInt64

  package init(rawValue: UInt64) { self.rawValue = rawValue }

  package init(random: UInt64) { rawValue = random & ~Self.memberBit }

  /// Every node derives the same ID from a member's name, so that a new leader knows the member's locks.
  package init(memberDigest: UInt64) { rawValue = memberDigest | Self.memberBit }

  /// Anybody can compute such an ID, so it is never valid in a receipt.
  package var isMember: Bool { rawValue & Self.memberBit != 0 }
}
