import Archive
import CommitLog
import CoreMetrics
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// On a leader: reads the objects in storage, as slowly and as often as ``DiskScrubber`` reads the disk. The sooner damage is found,
/// the likelier the archive still has the entries to repair it.
struct ObjectScrubber {
  /// Versioned buckets commonly keep a lost object for this long.
  private static let longestPass = Duration.seconds(30 * 86_400)
  /// A restart repeats this much of a pass.
  private static let saveInterval = TimeAmount.minutes(1)

  private let files: NodeFiles
  private let verifier: ObjectVerifier
  private let path: String
  private var nextPass: NIODeadline
  /// The last file that this pass has read. It goes on from there after an outage or a restart, or when this node leads again.
  private var last: MergedFile?
  private var hasLoaded = false
  private let completed = Gauge(label: "proglog_remote_scrub_completed_timestamp_seconds")

  init(_ verifier: ObjectVerifier) {
    files = verifier.files
    self.verifier = verifier
    path = "\(files.log.path)/scrubbed-object"
    nextPass = files.now + TimeAmount(files.settings.firstScrubDelay)
  }

  /// A pass reads one in so many files whole, and only the directories of the others.
  static func sampling(ofBytes bytes: UInt64, bytesPerSecond: Int) -> UInt64 {
    bytes / UInt64(bytesPerSecond) / UInt64(longestPass.components.seconds) + 1
  }

  mutating func scrubAfterInterval() async throws {
    let environment = files.replica.environment
    if !exchange(&hasLoaded, with: true) { last = await load() }
    if last == nil {
      try await environment.sleep(until: nextPass)
      guard !files.log.merged.storedFiles.isEmpty, try await files.replica.fileView()?.leads == true else { return }
    }
    let start = files.now
    var nextSave = start + Self.saveInterval
    while case let stored = files.log.merged.storedFiles, let file = last.map(stored.key(after:)) ?? stored.keys.first {
      guard try await files.replica.fileView()?.leads == true else { return }
      let isWhole = environment.random().isMultiple(
        of: Self.sampling(ofBytes: stored.bytes, bytesPerSecond: files.settings.scrubRate))
      do {
        if isWhole { try await verifier.verify(file, isPaced: true) } else { try await verifier.probe(file) }
      } catch is ObjectFault {
        // The finding is noted, and ``ObjectRepairer`` takes it up.
      }
      last = file
      guard nextSave <= files.now else { continue }
      await save()
      nextSave = files.now + Self.saveInterval
    }
    last = nil
    await save()
    nextPass = start + TimeAmount(files.settings.scrubInterval)
    completed.record(environment.time.milliseconds / 1000)
  }

  /// A file that is lost or damaged only makes a pass begin elsewhere.
  private func load() async -> MergedFile? {
    let bytes = try? await files.runBlocking { [files, path] in try files.environment.readSmallFile(path) }
    var buffer = ByteBuffer(bytes: bytes ?? [])
    return try? buffer.readFiles().first
  }

  private func save() async {
    try? await files.runBlocking { [files, path, last] in
      guard let last else { return try files.environment.removeSmallFile(path) }
      var buffer = ByteBuffer()
      buffer.writeFiles([last])
      try files.environment.replaceSmallFile(path, with: Array(buffer.readableBytesView))
    }
  }
}
