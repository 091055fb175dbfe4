import CommitLog
import CoreMetrics
import Logging
import NIOCore
import Raft
import ReplicaInterface
import Synchronization

/// The shell of ``FileKeeper`` on every member: paces its merges, fetches what it lacks, and removes segments.
struct MergeWorker {
  /// After this, a file that nobody gives no longer keeps what was replaced from going.
  private static let unavailableFileTimeout = TimeAmount.seconds(60)
  /// Of one part of a file.
  private static let fetchTimeout = Duration.seconds(30)
  /// The merges of a backlog follow each other at once, and those of a busy topic within minutes.
  private static let keyLifetime = TimeAmount.seconds(600)

  struct Unfetched: Error, CustomStringConvertible { var description: String }

  private let files: NodeFiles
  private var failingSince: NIODeadline?
  private var failures = 0
  private var lastMerge: NIODeadline
  private let count = Gauge(label: "proglog_merged_files")
  private let bytes = Gauge(label: "proglog_merged_bytes")
  private let lackingCount = Gauge(label: "proglog_merged_lacking_files")
  private let written = Counter(label: "proglog_merge_written_bytes_total")
  private let failed = Counter(label: "proglog_merge_failures_total")
  private let fetched = Counter(label: "proglog_merged_fetched_bytes_total")
  private let freeBytes = Gauge(label: "proglog_disk_free_bytes")
  private let requiredBytes = Gauge(label: "proglog_disk_required_bytes")

  init(files: NodeFiles) { (self.files, lastMerge) = (files, files.now) }

  mutating func applyManifest() async throws {
    defer { files.activity.withLock { $0 = "" } }
    while let view = try await files.replica.fileView(), view.hasTopics {
      switch try await keep(view.committed.state) {
      case .removeEntries(let end):
        failingSince = nil
        report(lacking: 0)
        try await removeEntries(before: end)
        return try await keepReserve(view.committed.state)
      case .fetch(let lacking):
        report(lacking: lacking.count)
        // Another one after each failure, so that one that is lost does not hold up the rest.
        try await fetch(lacking[failures % lacking.count], view)
      }
    }
  }

  private mutating func keep(_ state: DerivedState) async throws -> FileKeeper.Chore {
    let before = files.keeper.report.point
    let chore = try await files.runBlocking { [files] in
      if state.manifest.pending != nil { try files.makeSpace(for: 0) }
      var pace = MergePace(files)
      return try files.keeper.keep(state) { try pace.read($0) }
    }
    try Task.checkCancellation()
    count.record(state.manifest.files.count)
    bytes.record(state.manifest.bytes)
    let report = files.keeper.report
    guard report.point != before else {
      if files.now - lastMerge > Self.keyLifetime { files.keeper.forgetKeys() }
      return chore
    }
    lastMerge = files.now
    switch report.outcome {
    case .made(let made): written.increment(by: made.reduce(0) { $0 + $1.bytes })
    case .failed(let why):
      failed.increment()
      files.logger.notice(
        "this node could not carry out a merge", metadata: ["index": "\(report.point)", "why": "\(why)"])
    }
    return chore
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

  /// Takes the reserve once there is something to merge, and again when a shortage is over.
  private func keepReserve(_ state: DerivedState) async throws {
    let disk = files.disk
    let space = DiskSpace(freeBytes: disk.free, totalBytes: disk.all, segmentBytes: files.segmentBytes)
    freeBytes.record(space.freeBytes)
    requiredBytes.record(space.requiredBytes)
    guard space.pressure != .short, state.manifest.pending == nil, !state.topics.isUnused,
      files.log.segmentCount > 1 || !state.manifest.files.isEmpty
    else { return }
    let wanted = space.reserveBytes(
      largestFileBytes: state.manifest.files.lazy.map(\.bytes).max() ?? 0,
      preallocationBytes: UInt64(files.log.configuration.preallocationBytes))
    guard files.reserve.withBytes({ $0 != wanted }) else { return }
    try await files.runBlocking { [files] in try files.reserve.resize(to: wanted) }
  }

  private func report(lacking: Int) {
    lackingCount.record(lacking)
    let lack = lacking == 0 ? nil : "it lacks \(lacking) of the merged files, and asks other members for them"
    files.replica.updateFiles { $0.lack = lack }
  }

  private mutating func fetch(_ file: MergedFile, _ view: Replica.FileView) async throws {
    let isHopeless =
      view.status.leader != nil && failingSince.map { files.now - $0 > Self.unavailableFileTimeout } ?? false
    if isHopeless || files.disk.free < file.bytes + files.segmentBytes {
      try await files.runBlocking { [files] in try files.keeper.removeObsolete(by: view.committed.state) }
      try? await removeEntries(before: view.committed.state.topics.neededFrom)
    }
    try await files.runBlocking { [files] in try files.makeSpace(for: file.bytes) }
    var reasons: [String] = []
    for (peer, address) in view.status.sources {
      do {
        try await copy(file, from: address)
        failingSince = nil
        return files.logger.info("fetched a merged file", metadata: ["file": "\(file.name)", "from": "\(peer)"])
      } catch { reasons.append("\(peer): \(error)") }
    }
    (failingSince, failures) = (failingSince ?? files.now, failures + 1)
    throw Unfetched(
      description: (["\(file.name) is missing or damaged, and no other member could supply it"] + reasons).joined(
        separator: "; "))
  }

  private func copy(_ file: MergedFile, from address: String) async throws {
    let (files, fetched, start) = (files, fetched, files.now)
    let copy = try await files.runBlocking { try files.log.merged.beginCopy(of: file) }
    try await files.members.read(file, from: address, timeout: Self.fetchTimeout) { part, position in
      files.activity.withLock { $0 = "fetching from \(address): \(position >> 20) of \(file.bytes >> 20) MiB" }
      try await files.runBlocking { try copy.write(part, at: position) }
      fetched.increment(by: part.readableBytes)
      let allowedTime = Duration.seconds(position + UInt64(part.readableBytes)) / files.settings.rate
      try await files.replica.environment.sleep(until: start + TimeAmount(allowedTime))
    }
    try await files.runBlocking { try files.log.merged.finish(copy, as: file) }
  }
}

/// Keeps a merge from taking what producers need: the disk's time, and the last of its space.
private struct MergePace {
  /// Short enough for the pauses to fall between the syncs of the log.
  private static let stepBytes = 128 << 10
  /// On a nearly full disk a merge may take all but this share, which is half of what the plan leaves free.
  private static let leastFreeShare: UInt64 = 16
  private static let counter = Counter(label: "proglog_merge_read_bytes_total")

  private let files: NodeFiles
  private var stepStart: NIODeadline
  private var (total, inStep) = (0, 0)
  /// The merge stops below this; nil before the first step.
  private var leastFreeBytes: UInt64?

  init(_ files: NodeFiles) { (self.files, stepStart) = (files, files.now) }

  mutating func read(_ bytes: Int) throws {
    inStep += bytes
    guard inStep >= Self.stepBytes else { return }
    total += inStep
    Self.counter.increment(by: inStep)
    files.activity.withLock { [total] in $0 = "merging: \(total >> 20) MiB read" }
    try files.makeSpace(for: 0)
    let free = files.disk.free
    let least = leastFreeBytes ?? min(DiskSpace.leastFreeBytes, free / Self.leastFreeShare)
    leastFreeBytes = least
    guard free >= least else { throw LogError.noSpace(file: files.log.path) }
    guard files.pause(until: stepStart + TimeAmount(.seconds(inStep) / files.settings.rate)) else {
      throw CancellationError()
    }
    (stepStart, inStep) = (files.now, 0)
  }
}
