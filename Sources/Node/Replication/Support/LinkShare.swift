package import NIOCore

/// Decides how fast a leader sends to clients and to the archive while its entries wait for the link. It is a value.
///
/// TCP shares a link among connections, so twenty readers of a backlog would leave a tenth of it to two followers.
package struct LinkShare: Sendable {
  package struct Sample: Sendable {
    /// The bytes that this node has proposed, and those of them that are committed.
    package var proposedBytes: UInt64
    package var committedBytes: UInt64
    /// Entries have waited in a socket since the last sample, so neither a disk nor a dead follower is to blame.
    package var isTransmitting: Bool
  }

  /// The time between two samples. An entry is late if it stays uncommitted for all of it.
  package static let interval = TimeAmount.milliseconds(250)
  /// The rate is an average over about so many samples, because one entry may take several.
  private static let averagedSamples = 4

  private var last: Sample?
  private var bytesPerSecond = 0

  package init() {}

  /// - Returns: the bytes a second that one follower gets, if others have to yield; nil: they do not.
  package mutating func observe(_ sample: Sample) -> Int? {
    guard let last = exchange(&last, with: sample), sample.committedBytes >= last.committedBytes else { return nil }
    let samplesPerSecond = Int(TimeAmount.seconds(1).nanoseconds / Self.interval.nanoseconds)
    let current = Int(sample.committedBytes - last.committedBytes) * samplesPerSecond
    bytesPerSecond += (current - bytesPerSecond) / Self.averagedSamples
    return sample.isTransmitting && sample.committedBytes < last.proposedBytes ? bytesPerSecond : nil
  }
}
