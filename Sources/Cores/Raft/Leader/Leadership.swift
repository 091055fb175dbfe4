import DequeModule
import LogFormat

/// A change of members that waits for its entry to be committed.
struct PendingChange: Hashable, Sendable {
  var request: RequestID
  var index: LogIndex
}

/// The state that only a leader has.
struct Leadership: Sendable {
  /// The first index of the leader's own term: committing it commits all earlier entries, too.
  let firstIndex: LogIndex
  /// In no order that matters; learners too, and those that a change in flight removes.
  var followers: [Progress] = []
  /// The current round of heartbeats. Each new read starts a new round.
  var round: UInt64 = 0
  var heartbeatAt: Instant
  var quorumCheckAt: Instant
  /// When a follower that lacks the commit index is told; nil: all have it or will have it with what is on its way.
  var commitNoticeAt: Instant?
  var sourceReviewAt = Instant(nanoseconds: 0)
  /// The commit index at the last two checks of the quorum. A follower that lacks the earlier one lags.
  var commitMarks = (earlier: LogIndex(0), later: LogIndex(0))
  var reads = PendingReads()
  /// The last index that a quorum held at the previous check. It matters until an entry of this term is committed.
  var quorumHeld: LogIndex?
  var change: PendingChange?
  var disks = DiskComparison()
  /// The last transfer that has ended with this node still leading.
  var failedTransfer: (target: Peer, time: Instant)?
  /// Its own entries that are not committed, for their bound in bytes.
  private var uncommitted: Deque<(index: LogIndex, bytes: Int)> = []
  private(set) var uncommittedBytes = 0
  /// Its newest entry that says from where on records are kept.
  private(set) var retention: LogIndex?
  /// Its newest entry that has more than records. A follower acts on topics, ACLs and members even if it has no readers.
  private var lastChange = LogIndex(0)

  init(firstIndex: LogIndex, at now: Instant, settings: Settings) {
    self.firstIndex = firstIndex
    heartbeatAt = now
    quorumCheckAt = now + settings.electionTimeout
  }

  var deadline: Instant {
    let deadline = min(heartbeatAt, quorumCheckAt)
    return commitNoticeAt.map { min(deadline, $0) } ?? deadline
  }

  func position(of peer: Peer) -> Int? { followers.firstIndex { $0.peer == peer } }

  func needsPromptNotice(of commit: LogIndex) -> Bool {
    followers.contains { $0.lacksCommit(commit) && (!$0.isRelaxed || $0.toldCommit < lastChange) }
  }

  mutating func proposed(_ batches: [RecordBatch]) {
    for batch in batches {
      uncommitted.append((batch.index, batch.byteCount))
      uncommittedBytes += batch.byteCount
      if batch.kind == .retention { retention = batch.index }
      if batch.kind != .records || batch.holdsChanges { lastChange = batch.index }
    }
  }

  mutating func committed(through index: LogIndex) {
    while let first = uncommitted.first, first.index <= index {
      uncommitted.removeFirst()
      uncommittedBytes -= first.bytes
    }
  }
}
