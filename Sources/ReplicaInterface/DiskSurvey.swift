package import CommitLog

/// What a node's files take on its disk.
package struct DiskSurvey: Sendable {
  package var log: LogSurvey
  /// Of the file system, in bytes; nil: it does not say.
  package var volume: (free: UInt64, all: UInt64)?

  package init(log: LogSurvey = LogSurvey(), volume: (free: UInt64, all: UInt64)? = nil) {
    self.log = log
    self.volume = volume
  }
}
