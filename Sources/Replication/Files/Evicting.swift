import Archive
import CommitLog
import CoreMetrics
import NIOCore
import ReplicaInterface

/// The shell of ``TierPolicy`` on every member: removes its copies of stored files.
struct Evicting {
  /// Between requests that only find out whether a fault is over.
  private static let probeInterval = TimeAmount.seconds(10)

  private let files: NodeFiles
  private let remote: RemoteFiles
  private var nextProbe = NIODeadline.distantPast
  private let evicted = Counter(label: "proglog_evicted_bytes_total")

  init(files: NodeFiles, remote: RemoteFiles) { (self.files, self.remote) = (files, remote) }

  mutating func evictOldest() async throws {
    guard !files.log.merged.storedFiles.isEmpty, let view = try await files.replica.fileView() else { return }
    await probe()
    guard let policy = files.tierPolicy else { return }
    let merged = files.log.merged
    let inputs = Set(view.committed.state.manifest.pending?.job.files ?? [])
    var failure: (any Error)?
    for file in merged.evictableFiles where !inputs.contains(file) && !merged.isEvicted(file) {
      guard policy.shouldEvict(usedBytes: files.log.localBytes, space: files.space) else { break }
      do { try await confirm(file) } catch let fault as ObjectFault {
        // This copy stays, and a newer one goes in its place.
        failure = fault
        continue
      }
      try await files.runBlocking { try merged.evict(file) }
      evicted.increment(by: file.bytes)
    }
    if let failure { throw failure }
  }

  /// No member gives up its copy unless its own credentials can read the object.
  private func confirm(_ file: MergedFile) async throws {
    guard let folder = files.log.merged.folder(of: file) else { return }
    var result = Result<Void, any Error>.success(())
    do { _ = try await remote.directory(of: file, in: folder) } catch { result = .failure(error) }
    files.replica.remote.withFaults { [result] in $0.note(result, of: file, at: files.now) }
    try result.get()
  }

  private mutating func probe() async {
    guard nextProbe <= files.now, let file = files.replica.remote.withFaults({ $0.fileToProbe }) else { return }
    nextProbe = files.now + Self.probeInterval
    try? await confirm(file)
  }
}
