/// A time that the clocks of a quorum of the voters have reached. Whatever deletes, expires or ends a delay takes this type, so that
/// one wrong clock decides nothing.
package struct QuorumTime: Hashable, Sendable {
  /// Clocks agree if they differ by no more. NTP keeps them far closer.
  package static let tolerance = Duration.seconds(2)

  package private(set) var timestamp: Timestamp

  /// nil if fewer than a quorum of the clocks are known.
  package init?(clocks: [Timestamp], quorum: Int) {
    guard clocks.count >= quorum else { return nil }
    timestamp = clocks.sorted(by: >)[quorum - 1]
  }

  package init(ofOnlyVoter clock: Timestamp) { timestamp = clock }

  /// Returns the time of the clock that stamps entries, unless that is ahead. Ages are then measured on one clock.
  package func aligned(with clock: Timestamp) -> QuorumTime {
    var aligned = self
    if clock <= timestamp.advanced(by: Self.tolerance) { aligned.timestamp = clock }
    return aligned
  }
}
