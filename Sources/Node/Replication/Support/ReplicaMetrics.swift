import Basics
import CommitLog
import CoreMetrics
import LogFormat
import NIOCore
import Raft
import ReplicaInterface

/// The metrics of a node's log and consensus. Names are Prometheus'; see docs/reference/metrics.md.
package struct ReplicaMetrics: Sendable {
  let appendedRecords = Counter(label: "proglog_log_appended_records_total")
  let appendedBatches = Counter(label: "proglog_log_appended_batches_total")
  let appendedBytes = Counter(label: "proglog_log_appended_bytes_total")
  let rejected = Counter(label: "proglog_log_rejected_records_total")
  let duplicates = Counter(label: "proglog_log_duplicate_batches_total")
  let refusals = Counter(label: "proglog_log_refusals_total")
  let flushDuration = CoreMetrics.Timer(label: "proglog_log_flush_duration_seconds")
  let queuedBytes = Gauge(label: "proglog_log_queued_bytes")
  let endOffset = Gauge(label: "proglog_log_end_offset")
  let startOffset = Gauge(label: "proglog_log_start_offset")
  let writeOnly = Gauge(label: "proglog_log_write_only")
  let tailCacheHits = Counter(label: "proglog_log_tail_cache_hits_total")
  let tailCacheMisses = Counter(label: "proglog_log_tail_cache_misses_total")

  let commitDuration = CoreMetrics.Timer(label: "proglog_raft_commit_duration_seconds")
  let elections = Counter(label: "proglog_raft_elections_total")
  let leaderChanges = Counter(label: "proglog_raft_leader_changes_total")
  let losses = Counter(label: "proglog_raft_entry_losses_total")
  let unverifiedVotes = Counter(label: "proglog_raft_unverified_votes_total")
  let truncations = Counter(label: "proglog_raft_truncations_total")
  let snapshotsInstalled = Counter(label: "proglog_raft_snapshots_installed_total")
  let diverged = Gauge(label: "proglog_raft_diverged")
  let term = Gauge(label: "proglog_raft_term")
  let isLeader = Gauge(label: "proglog_raft_is_leader")
  let hasLeader = Gauge(label: "proglog_raft_has_leader")

  let diskStalled = Gauge(label: "proglog_disk_stalled")
  let handovers = Dictionary(
    uniqueKeysWithValues: HandoverReason.allCases.map {
      ($0, Counter(label: "proglog_raft_handovers_total", dimensions: [("reason", $0.rawValue)]))
    })

  package init() {}

  func flushed(_ flush: DrainStatistics) {
    appendedBatches.increment(by: Int64(flush.batches))
    appendedBytes.increment(by: Int64(flush.bytes))
    flushDuration.recordNanoseconds(Int64((flush.writeDuration + flush.syncDuration).nanoseconds))
  }

  func extent(_ extent: LogExtent, queuedBytes: Int) {
    self.queuedBytes.record(queuedBytes)
    startOffset.record(extent.start.rawValue)
    endOffset.record(extent.end.rawValue)
  }

  /// One batch of records that this node proposed.
  func committed(_ records: Int, after time: TimeAmount) {
    appendedRecords.increment(by: Int64(records))
    commitDuration.recordNanoseconds(time.nanoseconds)
  }

  func role(_ summary: RoleSummary, isSelf: Bool) {
    term.record(summary.term.rawValue)
    isLeader.record(summary.role == .leader ? 1 : 0)
    hasLeader.record(summary.leader == nil ? 0 : 1)
    if summary.role == .candidate { elections.increment() }
    if summary.leader != nil { leaderChanges.increment() }
  }
}

/// Metrics that change too often to record each change, and are sampled periodically. Confined to the replica's event
/// loop.
struct ProgressMetrics {
  private let lastIndex = Gauge(label: "proglog_raft_last_index")
  private let flushedIndex = Gauge(label: "proglog_raft_flushed_index")
  private let commitIndex = Gauge(label: "proglog_raft_commit_index")
  private let appliedIndex = Gauge(label: "proglog_raft_applied_index")
  private let uncommittedBytes = Gauge(label: "proglog_raft_uncommitted_bytes")
  private let hasSpace = Gauge(label: "proglog_raft_has_room")
  private let voters = Gauge(label: "proglog_raft_voters")
  private let learners = Gauge(label: "proglog_raft_learners")
  private let isStale = Gauge(label: "proglog_raft_stale")
  private let missingEntries = Gauge(label: "proglog_raft_missing_entries")
  /// On a leader, the metrics of each follower.
  private var followers: [NodeID: Follower] = [:]

  private struct Follower {
    let lag: Gauge
    let inflightBytes: Gauge
    let isActive: Gauge
    let isRefusing: Gauge

    init(_ id: NodeID) {
      let member = [("member", id.name)]
      lag = Gauge(label: "proglog_raft_follower_lag_entries", dimensions: member)
      inflightBytes = Gauge(label: "proglog_raft_follower_inflight_bytes", dimensions: member)
      isActive = Gauge(label: "proglog_raft_follower_active", dimensions: member)
      isRefusing = Gauge(label: "proglog_raft_follower_refusing", dimensions: member)
    }

    func destroy() {
      for gauge in [lag, inflightBytes, isActive, isRefusing] { gauge.destroy() }
    }
  }

  /// - Parameters:
  ///   - applied: the last entry that can be read here.
  ///   - missing: entries that do not come.
  mutating func record(_ status: Raft.Status, applied: UInt64, missing: UInt64, refusesReads: Bool) {
    isStale.record(refusesReads ? 1 : 0)
    missingEntries.record(missing)
    lastIndex.record(status.lastIndex.rawValue)
    flushedIndex.record(status.flushedIndex.rawValue)
    commitIndex.record(status.commitIndex.rawValue)
    appliedIndex.record(applied)
    uncommittedBytes.record(status.uncommittedBytes)
    hasSpace.record(status.hasSpace ? 1 : 0)
    let members = status.configuration?.configuration.members ?? []
    voters.record(members.count { $0.role == .voter })
    learners.record(members.count { $0.role == .learner })
    record(status.followers, of: status.lastIndex.rawValue)
  }

  /// A former leader knows nothing of the others, so their gauges are removed.
  private mutating func record(_ present: [Raft.Status.Follower], of lastIndex: UInt64) {
    let names = Set(present.map(\.peer.id))
    for (id, gone) in followers where !names.contains(id) {
      gone.destroy()
      followers[id] = nil
    }
    for follower in present {
      let gauges = followers[follower.peer.id] ?? Follower(follower.peer.id)
      followers[follower.peer.id] = gauges
      gauges.lag.record(lastIndex - follower.match.rawValue)
      gauges.inflightBytes.record(follower.inflightBytes)
      gauges.isActive.record(follower.isActive ? 1 : 0)
      gauges.isRefusing.record(follower.refusesEntries ? 1 : 0)
    }
  }
}
