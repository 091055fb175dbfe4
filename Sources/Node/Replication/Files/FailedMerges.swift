import CommitLog
import NIOCore
import ReplicatedState

/// Keeps a merge that cannot finish from holding up the others. A value without I/O.
///
/// After a failure, merges take one part at a time. A part that fails then is left out for a while.
struct FailedMerges: Sendable {
  /// Stored files wait this many intervals, because their objects may be lost. Merges stay apart for as long after the last wait.
  private static let longWait = 10
  /// Other parts first wait two intervals, of which the second is for other merges. The wait doubles up to this.
  private static let longestWait = 32

  private let interval: Duration
  /// Only whole files go meanwhile, which needs no space.
  private var cautiousUntil = NIODeadline.distantPast
  private var apartUntil: NIODeadline?
  private var waits: [MergePart: (intervals: Int, until: NIODeadline)] = [:]

  init(interval: Duration) { self.interval = interval }

  mutating func note(_ job: MergeJob, stored: FileMap<RemoteFolder>, at now: NIODeadline) {
    let objects = job.files.filter { stored[$0] != nil }
    // One at a time, so that a lost object does not keep the others from being written again.
    for (number, file) in zip(1..., objects) { skip(.file(file), for: Self.longWait * number, at: now) }
    guard objects.count < job.files.count || !job.entries.isEmpty else { return }
    cautiousUntil = now + TimeAmount(interval)
    if apartUntil != nil {
      for part in Self.suspects(in: job) {
        skip(part, for: min(2 * (waits[part]?.intervals ?? 1), Self.longestWait), at: now)
      }
    }
    apartUntil = waits.values.map(\.until).reduce(now, max) + TimeAmount(interval * Self.longWait)
  }

  mutating func restrict(_ limits: inout MergePlanner.Limits, at now: NIODeadline) {
    if apartUntil.map({ $0 <= now }) ?? true {
      apartUntil = nil
      waits = waits.filter { $0.value.until > now }
    }
    if cautiousUntil > now { limits.spaceBytes = 0 }
    limits.takesOnePart = apartUntil != nil
    limits.skipped = Set(waits.filter { $0.value.until > now }.keys)
  }

  /// Segments can be merged without being compacted, and other topics need that to free their space.
  private static func suspects(in job: MergeJob) -> [MergePart] {
    guard job.files.isEmpty else { return job.files.map { .file($0) } }
    return job.compactions.isEmpty ? [.segments] : job.compactions.keys.map { .compaction($0) }
  }

  private mutating func skip(_ part: MergePart, for intervals: Int, at now: NIODeadline) {
    waits[part] = (intervals, now + TimeAmount(interval * intervals))
  }
}
