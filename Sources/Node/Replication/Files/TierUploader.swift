import Archive
import CommitLog
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// On a leader: uploads the files that are to leave the disks, copies borrowed ones, and commits where they are.
struct TierUploader {
  /// One entry names no more, so that eviction follows soon.
  private static let filesAtOnce = 4
  /// A file that has failed waits this long, so that it holds up no other.
  private static let retryPause = TimeAmount.seconds(5)

  private let files: NodeFiles
  private let verifier: ObjectVerifier
  private let archiver: Archiver
  private let url: String
  private var failed: [MergedFile: (error: any Error, until: NIODeadline)] = [:]
  /// In this revision of the manifest, no file was borrowed.
  private var ownedAt: (revision: LogIndex, folder: RemoteFolder)?

  init(_ verifier: ObjectVerifier, archiver: Archiver, url: String) {
    (files, self.verifier, self.archiver, self.url) = (verifier.files, verifier, archiver, url)
  }

  mutating func storeFiles() async throws {
    while archiver.hasPieces, let view = try await files.replica.fileView(), view.leads {
      let (state, folder) = (view.committed.state, archiver.remoteFolder(at: url))
      let wanted = try await localFiles(in: state) + borrowedFiles(of: state.manifest, beside: folder)
      if !failed.isEmpty { failed = failed.filter { wanted.contains($0.key) } }
      let next = wanted.lazy.filter { [failed, verifier, now = files.now] file in
        verifier.finding(for: file) == nil && failed[file].map { $0.until <= now } ?? true
      }
      let (stored, failures) = try await archiver.store(Array(next.prefix(Self.filesAtOnce)), in: folder)
      for (file, error) in failures {
        failed[file] = (error, files.now + Self.retryPause)
        // The lender's object may be to blame, and then ``ObjectRepairer`` can help.
        if error is ObjectFault, state.manifest.stored[file] != nil { try? await verifier.verify(file) }
      }
      for file in stored { failed[file] = nil }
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
}
