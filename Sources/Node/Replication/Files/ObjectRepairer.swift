import Archive
import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

/// On a leader: uploads the stored files again whose objects are faulty, from its own disk, another member's, or the archive's
/// entries.
struct ObjectRepairer {
  private static let askTimeout = Duration.seconds(3)
  /// One search confirms no more suspicions, which take two requests each.
  private static let suspectsInSearch = 256
  /// A repair that has failed is repeated after this many checks, since it may have read gigabytes.
  private static let checksAfterFailure: Int64 = 5

  private let files: NodeFiles
  private let verifier: ObjectVerifier
  private let archiver: Archiver
  private let url: String
  private var nextSearch = NIODeadline.distantPast
  private var nextAttempts: [MergedFile: NIODeadline] = [:]
  private let repaired = Counter(label: "proglog_remote_repaired_objects_total")

  init(_ verifier: ObjectVerifier, archiver: Archiver, url: String) {
    (files, self.verifier, self.archiver, self.url) = (verifier.files, verifier, archiver, url)
  }

  mutating func repairObjects() async throws {
    guard !files.log.merged.storedFiles.isEmpty, archiver.hasPieces, let view = try await files.replica.fileView(),
      view.leads
    else { return }
    if nextSearch <= files.now {
      nextSearch = files.now + files.settings.checkInterval
      try await search(view)
    }
    nextAttempts = nextAttempts.filter { $0.value > files.now }
    for file in verifier.faultyFiles where nextAttempts[file] == nil {
      do {
        // Somebody may have put it back.
        try await verifier.verify(file)
        continue
      } catch is ObjectFault {}
      do { try await repair(file, view.status) } catch {
        try Task.checkCancellation()
        nextAttempts[file] =
          files.now + .nanoseconds(files.settings.checkInterval.nanoseconds * Self.checksAfterFailure)
        files.replica.remote.withFaults { $0.repairFailures[file] = "\(error)" }
      }
    }
  }

  /// Makes findings of what the listing lacks and the members report, as far as this node can confirm it.
  private func search(_ view: Replica.FileView) async throws {
    let folder = archiver.remoteFolder(at: url)
    var suspects: [(file: MergedFile, position: UInt64?)] =
      archiver.unlistedFiles(of: view.committed.state.manifest, in: folder).map { ($0, nil) }
    for (_, address) in view.status.sources {
      let answer = try? await files.read(.findings, from: address, timeout: Self.askTimeout)
      guard let faults = answer.flatMap(ObjectFindings.init(decoding:))?.faults else { continue }
      suspects += faults.keys.inMergeOrder.map { ($0, faults[$0]?.position) }
    }
    for (file, position) in suspects.filter({ verifier.finding(for: $0.file) == nil }).prefix(Self.suspectsInSearch) {
      do { try await verifier.probe(file, at: position) } catch is ObjectFault { continue }
      if files.log.merged.folder(of: file) == folder { archiver.found(file, in: folder) }
    }
  }

  /// A borrowed file goes into this cluster's own folder, like any other that it copies.
  private func repair(_ file: MergedFile, _ status: NodeStatus) async throws {
    guard let source = files.log.merged.folder(of: file) else { return }
    let (content, origin) = try await content(of: file, in: source, status)
    let target = archiver.remoteFolder(at: url)
    try await archiver.replace(file, by: content, in: target)
    try await verifier.remote.verify(file, in: target)
    if target != source { try await files.replica.commit(.stored(target, [file])) }
    files.replica.remote.withFaults { $0.verified(file) }
    repaired.increment()
    files.logger.notice("repaired an object", metadata: ["object": "\(target.url(of: file))", "from": "\(origin)"])
  }

  private func content(
    of file: MergedFile, in folder: RemoteFolder, _ status: NodeStatus
  ) async throws -> (content: any File, origin: String) {
    let (files, merged) = (files, files.log.merged)
    @Sendable func openVerified() throws -> any File {
      let opened = try merged.open(file)
      try merged.verify(file, opened: opened)
      return opened
    }
    if !merged.isEvicted(file), let own = try? await files.runBlocking(openVerified) { return (own, "this node") }
    try await requireSpace(for: file.bytes)
    for (peer, address) in status.sources where (try? await files.copy(file, from: address)) != nil {
      return (try await files.runBlocking { try merged.open(file) }, peer.id.name)
    }
    try await requireSpace(for: 2 * file.bytes)
    do { return (try await archiver.rebuild(file, from: folder, at: url), "the archive's entries") } catch {
      throw ArchiveError("no member that answers has the file, and \(error)")
    }
  }

  private func requireSpace(for bytes: UInt64) async throws {
    guard files.disk.free > bytes + files.segmentBytes else { throw LogError.noSpace(file: files.log.path) }
    try await files.runBlocking { [files] in try files.makeSpace(for: bytes) }
  }
}
