import Archive
import CommitLog
import NIOCore
import ReplicaInterface

/// On a leader: uploads the files that are to leave the disks, copies borrowed ones, and commits where they are.
struct Storing {
  /// One entry names no more, so that eviction follows soon.
  private static let filesAtOnce = 4
  /// A file that has failed waits this long, so that it holds up no other.
  private static let retryPause = TimeAmount.seconds(5)

  private let files: NodeFiles
  private let archiver: Archiver
  private let url: String
  private let checkInterval: TimeAmount
  private var nextCheck = NIODeadline.distantPast
  private var failed: [MergedFile: (error: any Error, until: NIODeadline)] = [:]
  /// In this revision of the manifest, no file was borrowed.
  private var ownedAt: (revision: LogIndex, folder: RemoteFolder)?

  /// - Parameter checkInterval: between two searches for lost objects.
  init(files: NodeFiles, archiver: Archiver, url: String, checkInterval: TimeAmount) {
    (self.files, self.archiver, self.url, self.checkInterval) = (files, archiver, url, checkInterval)
  }

  mutating func storeFiles() async throws {
    while archiver.hasPieces, let view = try await files.replica.fileView(), view.leads, view.committed.state.clusterVersion >= .version3 {
      let (state, folder) = (view.committed.state, archiver.remoteFolder(at: url))
      try await findLostFiles(of: state.manifest, in: folder)
      let wanted = try await localFiles(in: state) + borrowedFiles(of: state.manifest, beside: folder)
      if !failed.isEmpty { failed = failed.filter { wanted.contains($0.key) } }
      let next = wanted.lazy.filter { [failed, now = files.now] in failed[$0].map { $0.until <= now } ?? true }
      let (stored, failures) = try await archiver.store(Array(next.prefix(Self.filesAtOnce)), in: folder)
      for (file, error) in failures { failed[file] = (error, files.now + Self.retryPause) }
      for file in stored {
        failed[file] = nil
        try files.log.merged.removeUnstored(file)
      }
      guard !stored.isEmpty else { break }
      try await files.replica.commit(.stored(folder, stored))
      // Lets the event loop apply the entry.
      try await files.replica.environment.sleep(for: NodeFiles.pollInterval / 10)
    }
    if let first = failed.min(by: { $0.key.name < $1.key.name }) { throw first.value.error }
  }

  private func localFiles(in state: DerivedState) async throws -> [MergedFile] {
    guard let policy = files.tierPolicy else { return [] }
    let candidates = try await files.runBlocking { [log = files.log] in log.merged.storableFiles(in: state) }
    return policy.filesToStore(of: candidates, space: files.space)
  }

  /// The oldest first, since the lender deletes those first.
  private mutating func borrowedFiles(of manifest: Manifest, beside folder: RemoteFolder) -> [MergedFile] {
    if let ownedAt, ownedAt == (manifest.revision, folder) { return [] }
    let borrowed = manifest.files.filter { manifest.stored[$0].map { $0 != folder } ?? false }
    if borrowed.isEmpty { ownedAt = (manifest.revision, folder) }
    return borrowed
  }

  private mutating func findLostFiles(of manifest: Manifest, in folder: RemoteFolder) async throws {
    guard nextCheck <= files.now, !manifest.stored.isEmpty else { return }
    nextCheck = files.now + checkInterval
    let lost = try await archiver.replaceLostFiles(of: manifest, in: folder)
    files.replica.remote.withFaults { faults in
      for file in lost { faults.foundMissing(file, url: folder.url(of: file)) }
    }
  }
}
