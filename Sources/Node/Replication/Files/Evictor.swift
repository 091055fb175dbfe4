import Archive
import CommitLog
import CoreMetrics
import LogFormat
import PlantedFaults
import ReplicaInterface
import ReplicatedState

/// The shell of ``TierPolicy`` on every member: removes its copies of stored files.
///
/// No member knows whether its copy is the last one. So each verifies the whole object first, with its own credentials.
struct Evictor {
  private let files: NodeFiles
  private let verifier: ObjectVerifier
  private let evicted = Counter(label: "proglog_evicted_bytes_total")

  init(_ verifier: ObjectVerifier) { (files, self.verifier) = (verifier.files, verifier) }

  func evictOldest() async throws {
    let merged = files.log.merged
    guard !merged.storedFiles.isEmpty, let policy = files.tierPolicy, let view = try await files.replica.fileView()
    else { return }
    let inputs = Set(view.committed.state.manifest.pending?.job.files ?? [])
    for file in merged.evictableFiles where !inputs.contains(file) && !merged.isEvicted(file) {
      guard policy.shouldEvict(usedBytes: files.log.localBytes, space: files.space) else { return }
      // The copy of a faulty object stays, and a newer one goes in its place.
      guard verifier.finding(for: file) == nil else { continue }
      do {
        if PlantedTierFault.evictedUnverified.isPlanted {
          try await verifier.probe(file)
        } else {
          try await verifier.verify(file)
        }
      } catch is ObjectFault { continue }
      try await files.runBlocking { try merged.evict(file) }
      evicted.increment(by: file.bytes)
    }
  }
}
