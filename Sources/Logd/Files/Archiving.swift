import Archive
import Basics
import CommitLog
import CoreMetrics
import Raft
import Synchronization

struct ArchiveStatus: Hashable, Sendable {
  /// The newest moment that can be restored.
  var until: Timestamp?
  /// The first entry that the archive lacks.
  var wantedFrom = LogIndex(0)
  var problem: String?
}

/// The shell of ``Archiver``, for as long as this node leads.
final class Archiving: Sendable {
  /// Also the time that a restore has to finish after its base has expired.
  private static let collectionInterval = Duration.seconds(3600)

  private enum Part: Comparable { case listing, entries, bases }

  private struct State {
    var archiver: Archiver?
    var problems: [Part: String] = [:]
  }

  private let files: NodeFiles
  private let state = Mutex(State())
  private let until = Gauge(label: "proglog_archive_restorable_timestamp_seconds")
  private let bytes = Gauge(label: "proglog_archive_bytes")
  private let failures = Counter(label: "proglog_archive_failures_total")

  init(files: NodeFiles) { self.files = files }

  func run(to location: S3Location) async {
    until.record(0)
    await files.repeating("reach the archive") {
      guard let view = try await files.replica.fileView(), view.leads, let cluster = view.status.clusterID else {
        return
      }
      defer { state.withLock { $0 = State() } }
      try await S3Store.with(location, environment: S3Location.processEnvironment) { store in
        let archiver = try await reporting(.listing) {
          try await Archiver(
            files.log, cluster: cluster, store: store, retention: files.settings.archiveRetention,
            threads: files.threads)
        }
        state.withLock { $0.archiver = archiver }
        try await withThrowingTaskGroup { tasks in
          tasks.addTask { await self.uploadEntries(archiver) }
          tasks.addTask { await self.uploadBases(archiver) }
          while try await files.replica.fileView()?.status.raft.role == view.status.raft.role {
            try await Task.sleep(for: NodeFiles.pollInterval)
          }
          tasks.cancelAll()
        }
      }
    }
  }

  private func view(for archiver: Archiver) async throws -> Replica.FileView? {
    try await files.replica.confirmedFileView().flatMap { $0.status.clusterID == archiver.index.cluster ? $0 : nil }
  }

  private func uploadEntries(_ archiver: Archiver) async {
    var (due, segments) = (ContinuousClock.now, 0)
    await files.repeating("archive entries") {
      // A sealed segment cannot go until it is uploaded.
      guard due <= .now || segments != files.log.segmentCount else { return }
      let (start, count) = (ContinuousClock.now, files.log.segmentCount)
      guard let time = try await files.replica.fileView()?.now, let end = try await view(for: archiver)?.committed.end
      else { return }
      while try await !reporting(.entries, { try await archiver.uploadEntries(before: end.nextIndex, asOf: time) }) {}
      (due, segments) = (start + files.settings.archiveInterval, count)
    }
  }

  private func uploadBases(_ archiver: Archiver) async {
    let interval = min(Self.collectionInterval, files.settings.archiveRetention / 4)
    var collection = ContinuousClock.now + interval
    await files.repeating("archive merged files") {
      guard let view = try await view(for: archiver) else { return }
      try await reporting(.bases) {
        try await archiver.uploadBase(view.committed, now: view.now)
        guard collection <= .now else { return }
        collection = .now + interval
        try await archiver.collect(now: view.now)
      }
      try await Task.sleep(for: files.settings.archiveInterval)
    }
  }

  private func reporting<Result>(_ part: Part, _ work: () async throws -> Result) async throws -> Result {
    var problem: String?
    defer {
      let now = state.withLock { state in
        state.problems[part] = problem
        return state
      }
      let status = ArchiveStatus(
        until: now.archiver?.index.restorableUntil, wantedFrom: now.archiver?.wantedFrom ?? LogIndex(0),
        problem: now.problems.min { $0.key < $1.key }?.value)
      files.replica.updateFiles { $0.archive = status }
      if let time = status.until { until.record(time.microseconds / 1_000_000) }
      if let index = now.archiver?.index { bytes.record(index.bytes) }
    }
    do { return try await work() } catch {
      try Task.checkCancellation()
      failures.increment()
      problem = "\(error)"
      throw error
    }
  }
}
