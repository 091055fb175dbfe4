import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Reads all segments and merged files, slowly and again and again, so that damage is repaired before a second copy has some too.
struct DiskScrubber {
  private let files: NodeFiles
  private var nextPass: NIODeadline
  private let read = Counter(label: "proglog_scrub_read_bytes_total")
  private let damaged = Counter(label: "proglog_scrub_damaged_files_total")
  private let completed = Gauge(label: "proglog_scrub_completed_timestamp_seconds")

  init(files: NodeFiles) {
    self.files = files
    nextPass = files.now + TimeAmount(files.settings.firstScrubDelay)
    damaged.increment(by: 0)
  }

  mutating func scrubAfterInterval() async throws {
    try await files.replica.environment.sleep(until: nextPass)
    nextPass = files.now + TimeAmount(files.settings.scrubInterval)
    for file in files.shuffled(try files.log.dataFiles) {
      let damage = try await files.runBlocking { [files, read] in
        try files.log.verify(file) { (bytes) throws(LogError) in
          read.increment(by: bytes)
          guard files.pause(until: files.now + TimeAmount(.seconds(bytes) / files.settings.scrubRate)) else {
            throw .closed
          }
        }
      }
      guard let damage else { continue }
      guard !damage.isOfSystem else {
        files.logger.warning("the scrub cannot read a file", metadata: ["why": "\(damage)"])
        continue
      }
      damaged.increment()
      files.logger.warning("the scrub has found damage", metadata: ["damage": "\(damage.finding)"])
    }
    completed.record(files.replica.environment.time.milliseconds / 1000)
  }
}
