/// How the deadline for erasing removed records is shared between the disks and the archive.
///
/// The archive must keep a record for as long as it can restore a moment at which the record was there. So its retention is part of
/// the deadline, and only the rest is time to work in.
package struct ErasureSchedule: Hashable, Sendable {
  /// The default time to work in. At worst everything is written again twice a week.
  package static let defaultMargin = Duration.seconds(7 * 86_400)
  /// A sweep takes a few rounds of the leader, each of up to a second.
  package static let leastMargin = Duration.seconds(10)

  package let deadline: Duration
  private let archiveRetention: Duration?

  /// - Parameters:
  ///   - deadline: nil: the default. Otherwise at least ``leastMargin`` longer than `archiveRetention`.
  ///   - archiveRetention: nil: there is no archive.
  package init(within deadline: Duration?, archiveRetention: Duration?) {
    self.deadline = deadline ?? (archiveRetention ?? .zero) + Self.defaultMargin
    self.archiveRetention = archiveRetention
  }

  private var margin: Duration { deadline - (archiveRetention ?? .zero) }

  /// A sweep may have a quarter of the margin, and reads segments twice.
  private static let readsInMargin = 8.0

  /// The bytes a second at which merges must read for a sweep of so many bytes to end in time.
  package func leastRate(forBytes bytes: UInt64) -> Double {
    Double(bytes) * Self.readsInMargin / (margin / .seconds(1))
  }

  package static let longestUndeleteWindow = Duration.seconds(86_400)

  /// How long a deleted topic can come back. That time is part of the deadline, so a short deadline shortens it.
  package var undeleteWindow: Duration { min(Self.longestUndeleteWindow, margin / 7) }

  /// Between the starts of two sweeps.
  var sweepInterval: Duration { margin / 2 }

  /// With an archive, the last quarter of the margin is for a new base and for deleting what is older.
  var diskDeadline: Duration { archiveRetention == nil ? margin : margin / 4 * 3 }

  /// How long a sweep lets segments wait for a slow follower or the archive: half of its time, or enough for an ordinary upload.
  var segmentTimeout: Duration { max((diskDeadline - sweepInterval) / 2, .seconds(30)) }

  /// The longest time between two bases, if the log has dropped something since the first.
  package var baseInterval: Duration { margin / 8 }

  /// The longest time from a removal to the next base, if sweeps are quick and nothing delays them.
  package var usualBaseDelay: Duration { sweepInterval + baseInterval }

  /// The longest time between two collections. It takes two to delete a base and what it names.
  package var collectionInterval: Duration { margin / 32 }

  /// Objects that expired longer ago than this are overdue.
  package var collectionDeadline: Duration { margin / 8 }
}
