import Archive
import CommitLog
import CoreMetrics
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// On a leader: reads every byte in object storage, as slowly and as often as ``DiskScrubber`` reads the disk. The sooner damage is
/// found, the likelier the archive still has the entries to repair it.
struct ObjectScrubber {
  private let files: NodeFiles
  private let verifier: ObjectVerifier
  private var nextPass: NIODeadline
  /// The files that this pass has yet to read. It goes on from there after an outage, or when this node leads again.
  private var rest: ArraySlice<MergedFile> = []
  private let completed = Gauge(label: "proglog_remote_scrub_completed_timestamp_seconds")

  init(_ verifier: ObjectVerifier) {
    (files, self.verifier) = (verifier.files, verifier)
    nextPass = files.now + TimeAmount(files.settings.firstScrubDelay)
  }

  mutating func scrubAfterInterval() async throws {
    if rest.isEmpty {
      try await files.replica.environment.sleep(until: nextPass)
      guard !files.log.merged.storedFiles.isEmpty, try await files.replica.fileView()?.leads == true else { return }
      nextPass = files.now + TimeAmount(files.settings.scrubInterval)
      rest = files.shuffled(files.log.merged.storedFiles.keys.inMergeOrder)[...]
    }
    while let file = rest.first {
      guard try await files.replica.fileView()?.leads == true else { return }
      do { try await verifier.verify(file, isPaced: true) } catch is ObjectFault {
        // The finding is noted, and ``ObjectRepairer`` takes it up.
      }
      rest.removeFirst()
    }
    completed.record(files.replica.environment.time.milliseconds / 1000)
  }
}
