import Archive
import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Synchronization

/// The shell of ``FileKeeper`` on every member: paces its merges, fetches what it lacks, and removes segments.
struct MergeWorker {
  /// After this, a file that nobody gives no longer keeps what was replaced from going.
  private static let unavailableFileTimeout = TimeAmount.seconds(60)
  /// The merges of a backlog follow each other at once, and those of a busy topic within minutes.
  private static let keyLifetime = TimeAmount.seconds(600)

  struct Unfetched: Error, CustomStringConvertible { var description: String }

  private let files: NodeFiles
  private var failingSince: NIODeadline?
  private var failures = 0
  private var rate: MergeRate
  private var lastMerge: NIODeadline
  /// The generation of the manifest whose bytes were last added up.
  private var measured: LogIndex?
  /// The last merge whose result was compared with a leader's, and that leader.
  private var compared: (point: LogIndex, leader: Peer)?
  /// The first needed entry when the head of its segment was last copied.
  private var copiedHead: LogIndex?
  private let limit = Gauge(label: "proglog_merged_files_limit")
  private let count = Gauge(label: "proglog_merged_files")
  private let bytes = Gauge(label: "proglog_merged_bytes")
  private let lackingCount = Gauge(label: "proglog_merged_lacking_files")
  private let written = Counter(label: "proglog_merge_written_bytes_total")
  private let failed = Counter(label: "proglog_merge_failures_total")
  private let fetched = Counter(label: "proglog_merged_fetched_bytes_total")
  private let freeBytes = Gauge(label: "proglog_disk_free_bytes")
  private let requiredBytes = Gauge(label: "proglog_disk_required_bytes")

  init(files: NodeFiles) { (self.files, lastMerge, rate) = (files, files.now, MergeRate(fixed: files.settings.rate)) }

  mutating func applyManifest() async throws {
    defer { files.activity.withLock { $0 = "" } }
    while let view = try await files.replica.fileView() {
      files.noteNeedForMerges(by: view.committed.state)
      guard view.hasTopics else { return try await keepReserve(view) }
      rate.observe(appendedBytes: files.log.appendedBytes, at: files.now)
      switch try await keep(view) {
      case .removeEntries(let end):
        failingSince = nil
        report(lacking: 0)
        await copyHead(forStartBefore: end, view)
        try await removeEntries(before: end)
        try await uploadRewrite(of: view.committed.state.manifest)
        try await keepReserve(view)
        return try await copyLeadersResult(view)
      case .fetch(let lacking):
        // After each rewrite, a follower lacks the new directories for a moment. That is no reason to be unready.
        let manifest = view.committed.state.manifest
        let isBrief =
          failingSince == nil && lacking.allSatisfy { $0.point == manifest.generation && manifest.stored[$0] != nil }
        report(lacking: isBrief ? 0 : lacking.count)
        try await uploadRewrite(of: manifest)
        // Another one after each failure, so that one that is lost does not hold up the rest.
        try await fetch(lacking[failures % lacking.count], view)
      case .download(let inputs): try await download(inputs, for: view.committed.state.manifest)
      }
    }
  }

  private mutating func keep(_ view: Replica.FileView) async throws -> FileKeeper.Chore {
    let state = view.committed.state
    let before = files.keeper.report
    let chore = try await files.runBlocking { [files, rate] in
      if state.manifest.pending != nil { try files.makeSpace(for: 0) }
      let required = state.manifest.pending.map { point in
        rate.required(for: point.job, isTiered: files.tierPolicy != nil, sweep: files.sweepRate)
      }
      var pace = MergePace(files, bytesPerSecond: rate.bytesPerSecond, required: required ?? 0)
      defer { pace.end() }
      // A recovery repeats merges that are finished already, and has nobody to get their files from.
      let spareBytes = state.manifest.pending == nil || view.isRecovering ? UInt64.max : files.space.spareBytes
      return try files.keeper.keep(state, leads: view.leads, spareBytes: spareBytes) { try pace.read($0) }
    }
    try Task.checkCancellation()
    count.record(state.manifest.files.count)
    limit.record(Manifest.maximumFiles(in: state.clusterVersion))
    if exchange(&measured, with: state.manifest.generation) != state.manifest.generation {
      bytes.record(state.manifest.bytes)
    }
    let report = files.keeper.report
    guard report.point != before.point || report.outcome != before.outcome else {
      if files.now - lastMerge > Self.keyLifetime { files.keeper.forgetKeys() }
      return chore
    }
    lastMerge = files.now
    switch report.outcome {
    case .made(let made): written.increment(by: made.reduce(0) { $0 + $1.bytes })
    case .leftToLeader: break
    case .failed(let why):
      failed.increment()
      files.logger.notice(
        "this node could not carry out a merge", metadata: ["index": "\(report.point)", "why": "\(why)"])
    }
    return chore
  }

  /// The other members never get these files, so the merge can only be finished once they are stored.
  private func uploadRewrite(of manifest: Manifest) async throws {
    guard let point = manifest.pending, let rewrite = files.keeper.rewrite, rewrite.point == point.index,
      rewrite.folder == nil
    else { return }
    do {
      guard let archiver = files.archiver.withLock({ $0 }), archiver.hasPieces, let url = files.settings.archiveURL
      else {
        throw Unfetched(description: "the archive is not open for writing")
      }
      files.activity.withLock { $0 = "uploading the result of a merge" }
      let folder = archiver.remoteFolder(at: url)
      let (stored, failures) = try await archiver.store(rewrite.files, in: folder)
      guard stored == rewrite.files else { throw failures.first?.error ?? Unfetched(description: "its result is gone") }
      files.keeper.rewriteWasUploaded(to: folder)
    } catch {
      try Task.checkCancellation()
      failed.increment()
      files.keeper.fail(point, why: "\(error)")
      throw error
    }
  }

  /// A merge is finished when a quorum has the same bytes. With another version of a codec, that takes a copy.
  private mutating func copyLeadersResult(_ view: Replica.FileView) async throws {
    let report = files.keeper.report
    guard !view.leads, let point = view.committed.state.manifest.pending, point.job.compresses,
      report.point == point.index, case .made(let own) = report.outcome,
      let (leader, address) = view.status.sources.first(where: { $0.peer == view.status.leader?.peer }),
      compared.map({ $0 != (point.index, leader) }) ?? true,
      let answer = try? await files.members.report(from: address, timeout: MergeDriver.askTimeout).files,
      answer.point == point.index, case .made(let theirs) = answer.outcome
    else { return }
    for file in theirs where !own.contains(file) {
      try await files.runBlocking { [files] in try files.makeSpace(for: file.bytes) }
      // The merge may have ended meanwhile, and then its files are gone or fetched like any others.
      do { try await copy(file, from: address) } catch {
        if try await files.replica.fileView()?.committed.state.manifest.pending == point { throw error }
        return
      }
    }
    compared = (point.index, leader)
    guard theirs != own else { return }
    try await files.runBlocking { [files] in try files.keeper.adopt(theirs, of: point) }
    files.logger.info(
      "copied the leader's result of a merge, because the codecs differ", metadata: ["index": "\(point.index)"])
  }

  /// A failure must not keep segments from leaving a full disk, so the next round tries again.
  private mutating func copyHead(forStartBefore end: LogIndex, _ view: Replica.FileView) async {
    guard copiedHead != end, view.status.configuration?.voters.count == 1, !view.committed.state.manifest.files.isEmpty
    else { return }
    copiedHead = try? await files.runBlocking { [files] in
      try files.log.copyHead(forStartBefore: end)
      return end
    }
  }

  /// If the state at the new start cannot be saved, the log removes as much as it can without that.
  private func removeEntries(before end: LogIndex) async throws {
    defer { files.replica.removeEntries(before: end) }
    guard files.log.needsState(forStartBefore: end) else { return }
    try await files.runBlocking { [files] in
      try files.makeSpace(for: 0)
      try files.log.saveState(forStartBefore: end)
    }
  }

  /// Takes the reserve once there is something to free, and again when a shortage is over.
  private func keepReserve(_ view: Replica.FileView) async throws {
    let state = view.committed.state
    let space = files.space
    freeBytes.record(space.freeBytes)
    requiredBytes.record(space.requiredBytes)
    files.log.note(.freeingSpace, isOverdue: space.pressure != .ample)
    files.replica.noteOwnSpace(space)
    // A sole voter commits without anybody catching up.
    let isUseful = files.needsMerges || view.status.configuration?.voters.count ?? 1 > 1
    guard space.pressure != .short, state.manifest.pending == nil, isUseful,
      files.log.segmentCount > 1 || !state.manifest.files.isEmpty
    else { return }
    let wanted = space.reserveBytes(
      largestFileBytes: files.log.merged.localFiles.lazy.map(\.bytes).max() ?? 0,
      preallocationBytes: UInt64(files.log.configuration.preallocationBytes))
    guard files.reserve.withBytes({ $0 != wanted }) else { return }
    try await files.runBlocking { [files] in try files.reserve.resize(to: wanted) }
  }

  private func report(lacking: Int) {
    lackingCount.record(lacking)
    if let error = files.log.merged.unreadable.values.map(\.description).min() {
      return files.replica.updateFiles { $0.lack = "\(error); \(SegmentRepairer.systemRemedy)" }
    }
    let lack =
      files.lacksArchive
      ? "it has no --archive-url, and cannot read the records that are only in object storage"
      : lacking == 0
        ? nil
        : "it lacks \(lacking) of the merged files, and asks other members for them; without any, stop it and "
          + "run 'logctl log repair'"
    files.replica.updateFiles { $0.lack = lack }
  }

  private mutating func fetch(_ file: MergedFile, _ view: Replica.FileView) async throws {
    let isHopeless =
      view.status.leader != nil && failingSince.map { files.now - $0 > Self.unavailableFileTimeout } ?? false
    let manifest = view.committed.state.manifest
    let isStored = manifest.stored[file] != nil
    let bytes = isStored ? 0 : file.bytes
    if isHopeless || files.disk.free < bytes + files.segmentBytes {
      try await files.runBlocking { [files] in try files.keeper.removeObsolete(by: view.committed.state) }
      try? await removeEntries(before: view.committed.state.topics.neededFrom)
    }
    // This comes after the removals, or one unreadable file would fill the disk.
    if let error = files.log.merged.unreadable[file] {
      failingSince = failingSince ?? files.now
      failures += 1
      throw Unfetched(description: "\(error); \(SegmentRepairer.systemRemedy)")
    }
    try await files.runBlocking { [files] in try files.makeSpace(for: bytes) }
    var reasons: [String] = []
    for (peer, address) in view.status.sources {
      do {
        if isStored { try await copyIndex(of: file, from: address) } else { try await copy(file, from: address) }
        failingSince = nil
        return files.logger.info(
          isStored ? "fetched an index of stored files" : "fetched a merged file",
          metadata: ["file": "\(file.name)", "from": "\(peer)"])
      } catch { reasons.append("\(peer): \(error)") }
    }
    do {
      if isStored { return try await indexFromStore(beginningWith: file, manifest) }
      if let folder = view.status.archive?.folder { return try await downloadUnstored(file, from: folder) }
    } catch { reasons.append("object storage: \(error)") }
    (failingSince, failures) = (failingSince ?? files.now, failures + 1)
    throw Unfetched(
      description: (["\(file.name) is missing or damaged, and no other member could supply it"] + reasons).joined(
        separator: "; "))
  }

  /// Takes the other lacking ones along.
  private func copyIndex(of first: MergedFile, from address: String) async throws {
    let merged = files.log.merged
    let stored = merged.storedFiles
    for file in [first] + merged.lacking where stored.contains(file) && !merged.hasIndex(of: file) {
      do {
        let bytes = try await files.read(.index(of: file), from: address)
        try await files.runBlocking { try merged.importIndex(bytes, serves: false) }
        guard merged.hasIndex(of: file) else { throw Unfetched(description: "its index lacks the file") }
      } catch  where file != first { return }
    }
  }

  private func remoteFiles() throws -> RemoteFiles {
    guard let remote = files.remoteFiles.withLock({ $0 }) else { throw Unfetched(description: "no archive is open") }
    return remote
  }

  /// Takes the other lacking ones along.
  private mutating func indexFromStore(beginningWith file: MergedFile, _ manifest: Manifest) async throws {
    let merged = files.log.merged
    let wanted = ([file] + merged.lacking.filter { $0 != file }).compactMap { file in
      manifest.stored[file].map { (file: file, folder: $0) }
    }
    let results = try await remoteFiles().directories(of: Array(wanted.prefix(MergedFiles.filesInIndex)))
    try await files.runBlocking { try merged.index(results.compactMap { try? $0.get() }) }
    _ = try results[0].get()
    failingSince = nil
  }

  /// The archive has the files of its bases. It also has a rewrite whose leader failed between its two entries.
  private mutating func downloadUnstored(_ file: MergedFile, from folder: String) async throws {
    guard let url = files.settings.archiveURL else { return }
    try await remoteFiles().download(
      file, in: RemoteFolder(url: url, name: folder), to: files.log.merged,
      blocking: { [files] in try await files.runBlocking($0) }, progress: { _ in })
    failingSince = nil
    files.logger.info("fetched a merged file", metadata: ["file": "\(file.name)", "from": "the archive"])
  }

  /// A failure ends this node's part in the merge, so that the leader can go on with others.
  private func download(_ inputs: [MergedFile], for manifest: Manifest) async throws {
    guard let point = manifest.pending else { return }
    let files = files
    for file in inputs {
      guard let folder = manifest.stored[file] else { continue }
      do {
        try await files.runBlocking { try files.makeSpace(for: file.bytes) }
        guard files.disk.free > file.bytes else { throw LogError.noSpace(file: files.log.path) }
        try await remoteFiles().download(
          file, in: folder, to: files.log.merged, blocking: { try await files.runBlocking($0) },
          progress: { done in
            files.activity.withLock { $0 = "downloading for a merge: \(done >> 20) of \(file.bytes >> 20) MiB" }
          })
      } catch {
        try Task.checkCancellation()
        if error is ObjectFault {
          files.replica.remote.withFaults { $0.note(.failure(error), of: file) }
        }
        // A recovery has no other member to get the result from, so it waits for the input.
        if try await files.replica.delaysRecovery(for: "\(error)") { throw error }
        failed.increment()
        files.keeper.fail(point, why: "\(error)")
        throw error
      }
    }
  }

  private func copy(_ file: MergedFile, from address: String) async throws {
    let (files, fetched, start, rate) = (files, fetched, files.now, rate.bytesPerSecond)
    try await files.copy(file, from: address) { part, total in
      files.activity.withLock { $0 = "fetching from \(address): \(total >> 20) of \(file.bytes >> 20) MiB" }
      fetched.increment(by: part)
      try await files.replica.environment.sleep(until: start + TimeAmount(Duration.seconds(total) / rate))
    }
  }
}
