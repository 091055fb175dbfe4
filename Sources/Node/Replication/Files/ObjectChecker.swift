import Archive
import CommitLog
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// On every member: finds out whether known faults are over, and whether it can still read objects at all.
struct ObjectChecker {
  /// One round looks at no more findings, which take two requests each while they last.
  private static let findingsInRound = 64
  /// A sample has these besides the oldest file, which a lifecycle rule would reach first.
  private static let randomSamples = 2

  private let files: NodeFiles
  private let verifier: ObjectVerifier
  private var nextSample = NIODeadline.distantPast
  /// Counts through the findings, so that each gets its turn.
  private var cursor = 0

  init(_ verifier: ObjectVerifier) { (files, self.verifier) = (verifier.files, verifier) }

  /// Failures are not thrown: the status has them.
  mutating func checkAfterInterval() async throws {
    guard !files.log.merged.storedFiles.isEmpty else { return }
    if let file = files.replica.remote.withFaults({ $0.outage?.file }) { try? await verifier.probe(file) }
    let faulty = verifier.faultyFiles
    for _ in 0..<min(faulty.count, Self.findingsInRound) {
      cursor += 1
      guard await reachesStore({ try await verifier.verify(faulty[cursor % faulty.count]) }) else { break }
    }
    if nextSample <= files.now {
      nextSample = files.now + files.settings.checkInterval
      for file in sample { guard await reachesStore({ try await verifier.probe(file) }) else { break } }
    }
    try await files.replica.environment.sleep(for: files.settings.archiveInterval)
  }

  private var sample: [MergedFile] {
    let stored = files.log.merged.storedFiles
    guard let oldest = stored.keys.first else { return [] }
    let others = (0..<Self.randomSamples).compactMap { _ in
      stored.key(at: Int(files.replica.environment.random() % UInt64(stored.count)))
    }
    return Set([oldest] + others).inMergeOrder
  }

  private func reachesStore(_ check: () async throws -> Void) async -> Bool {
    do { try await check() } catch { return error is ObjectFault }
    return true
  }
}
