import Archive
package import CommitLog
import NIOCore
package import ReplicaInterface

/// How a node merges, scrubs and archives.
package struct FileSettings: Hashable, Sendable {
  /// Bytes a second that merges read and fetches copy. A merge reads a segment twice, the second time from the page cache. nil: ``MergeRate``
  /// chooses.
  package var rate: Int?
  /// From the beginning of one scrub to that of the next, at least.
  package var scrubInterval = Duration.seconds(86_400)
  /// Bytes a second that a scrub reads: 675 GiB a day, and a few percent of a network disk.
  package var scrubRate = 8 << 20
  /// nil: there is no archive.
  package var archiveURL: String?
  package var archiveInterval = Duration.seconds(10)
  package var archiveRetention = Duration.seconds(7 * 86_400)
  /// The target size of the segments and merged files on disk; 0: no file is stored or evicted.
  package var localBytes = 0
  /// One request of a download or a verification gets this much.
  package var remotePartBytes = RemoteFiles.partBytes
  /// nil: the default of ``ErasureSchedule``; zero: there is no deadline.
  package var eraseWithin: Duration?
  package var memory = MemoryShare.full

  package init() {}

  /// An hour by default: a node that has just started has enough to read.
  var firstScrubDelay: Duration { scrubInterval / 24 }

  /// Between two checks of the archive: a minute by default, which keeps an idle cluster's requests few.
  var checkInterval: TimeAmount { TimeAmount(archiveInterval * 6) }

  package var erasure: ErasureSchedule? {
    guard eraseWithin != .zero else { return nil }
    return ErasureSchedule(within: eraseWithin, archiveRetention: archiveURL == nil ? nil : archiveRetention)
  }
}
