package import CommitLog
import LogFormat

/// The disk usage of a node's files.
package struct DiskSurvey: Sendable {
  package var log: LogSurvey
  /// The free and total space of the file system, in bytes; nil: it does not say.
  package var volume: (free: UInt64, all: UInt64)?

  package init(log: LogSurvey = LogSurvey(), volume: (free: UInt64, all: UInt64)? = nil) {
    self.log = log
    self.volume = volume
  }
}
