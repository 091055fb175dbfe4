import DequeModule
import LogFormat

/// A leader's view of one follower's log, and of the entries in flight to it.
struct Progress: Sendable {
  enum Mode: Hashable {
    /// Where the logs part is not known: one message at a time.
    case probe(retryAt: Instant?)
    /// They are the same up to `next`: messages follow each other without waiting.
    case replicate
    /// It gets the start of the log.
    case snapshot(retryAt: Instant?)
  }

  /// A follower sends the entries in the leader's place.
  struct Feed {
    let source: Peer
    /// When the learner last flushed an entry, or had all that were committed.
    var progressAt: Instant
  }

  let peer: Peer
  var mode = Mode.probe(retryAt: nil)
  /// On its disk, and the leader's.
  private(set) var match = LogIndex(0)
  /// The same, on its disk or not yet, by its last answer.
  private(set) var held = LogIndex(0)
  /// The next entry to send.
  private(set) var next: LogIndex
  /// Messages that are not acknowledged, the oldest first.
  private var inflight: Deque<(last: LogIndex, bytes: Int)> = []
  private(set) var inflightBytes = 0
  /// When what is on its way counts as lost.
  private(set) var lossAt: Instant?
  /// Something was sent since the last entry that came to its disk.
  private(set) var isOwed = false
  /// Since when it has flushed none of the entries that it was sent. Unlike `isOwed`, this outlasts a retry.
  private(set) var unflushedSince: Instant?
  private(set) var setbacks = Setbacks()
  /// Failures to read the follower's missing entries from the leader's own log: no fault of the follower's.
  private(set) var unreadable = Setbacks()
  /// The entry at which that last failed.
  private var unreadableEntry: LogIndex?
  /// The pending request to the shell to read entries for the follower.
  var fetch: FetchID?
  /// When it last answered.
  var heard: Instant?
  var acknowledgedRound: UInt64 = 0
  /// The commit index that it was last told.
  var toldCommit = LogIndex(0)
  /// Whether it may learn of committed records late.
  var isRelaxed = false
  var feed: Feed?
  /// The followers that have failed to feed it, and until when they are passed over.
  var failedSources: [Peer: Instant] = [:]

  init(peer: Peer, next: LogIndex) {
    self.peer = peer
    self.next = next
  }

  /// Bytes that may be sent now; nil when nothing may. A single batch may be larger than the bound, alone.
  func allowance(_ settings: Settings) -> Int? {
    guard fetch == nil, feed == nil else { return nil }
    switch mode {
    case .probe(let retryAt): return retryAt == nil ? settings.maximumMessageBytes : nil
    case .snapshot: return nil
    case .replicate:
      let free = settings.maximumInflightBytes - inflightBytes
      return inflight.isEmpty || free > 0 ? min(max(free, 1), settings.maximumMessageBytes) : nil
    }
  }

  /// Whether it could commit more than it was told, and nothing is on its way whose answer leads to more.
  func lacksCommit(_ commitIndex: LogIndex) -> Bool {
    mode == .replicate && inflight.isEmpty && feed == nil && toldCommit < min(commitIndex, match)
  }

  mutating func sent(_ request: AppendRequest, at now: Instant, _ settings: Settings) {
    toldCommit = max(toldCommit, request.commitIndex)
    if !request.batches.isEmpty {
      isOwed = true
      unflushedSince = unflushedSince ?? now
    }
    switch mode {
    case .probe: mode = .probe(retryAt: now + settings.probeTimeout)
    case .snapshot: preconditionFailure("entries sent to \(peer), which gets a snapshot")
    case .replicate:
      guard let last = request.batches.last else { return }
      let bytes = request.batches.reduce(0) { $0 + $1.byteCount }
      if inflight.isEmpty { lossAt = now + settings.retransmissionTimeout }
      inflight.append((last.index, bytes))
      inflightBytes += bytes
      next = last.index.following
    }
  }

  /// - Parameter lastIndex: of the leader's log; a peer that claims more is not believed.
  mutating func accepted(
    matched: LogIndex, flushed: FlushedIndex, lastIndex: LogIndex, at now: Instant, _ settings: Settings
  ) {
    guard flushed.index <= matched, matched <= lastIndex else { return }
    held = max(match, matched)
    if flushed.index > match {
      match = flushed.index
      feed?.progressAt = now
      isOwed = false
      unflushedSince = match.following < next ? now : nil
      setbacks = Setbacks()
    }
    if match == lastIndex { unflushedSince = nil }
    switch mode {
    case .replicate:
      next = max(next, matched.following)
      if removeAcknowledged() || inflight.isEmpty { watchForLoss(at: now, settings) }
    case .probe, .snapshot:
      // An answer from before the probing began says less than what is known.
      guard matched >= next.preceding else { return }
      next = matched.following
      mode = .replicate
      // Entries that have arrived but are not on the follower's disk still count against the bound.
      while let last = inflight.last, last.last > matched {
        inflight.removeLast()
        inflightBytes -= last.bytes
      }
      removeAcknowledged()
      watchForLoss(at: now, settings)
    }
  }

  /// Sets the retransmission timeout. The follower's disk may still refuse entries that have arrived, including those
  /// that were sent as a probe and do not count as in flight.
  private mutating func watchForLoss(at now: Instant, _ settings: Settings) {
    lossAt = match == next.preceding ? nil : now + settings.retransmissionTimeout
  }

  /// - Returns: whether there was any.
  @discardableResult
  private mutating func removeAcknowledged() -> Bool {
    let before = inflight.count
    while let first = inflight.first, first.last <= match {
      inflight.removeFirst()
      inflightBytes -= first.bytes
    }
    return inflight.count < before
  }

  /// Whether this answers the present question, which is for an entry that the follower has acknowledged.
  func isLoss(rejecting previous: LogIndex) -> Bool {
    guard case .probe = mode else { return false }
    return previous == next.preceding && previous == match
  }

  /// Nothing is known of its log any more. A late copy of an old answer can lead here too, which costs a message or two.
  mutating func forgetMatch() {
    (match, held, toldCommit) = (LogIndex(0), LogIndex(0), LogIndex(0))
  }

  /// - Returns: whether `next` moved back.
  mutating func rejected(previous: LogIndex, possibleMatch: LogIndex) -> Bool {
    switch mode {
    case .snapshot: return false
    // A rejection is stale if it answers a message other than the last, or concerns acknowledged entries.
    case .probe: guard previous == next.preceding, previous > match else { return false }
    case .replicate: guard previous > match else { return false }
    }
    becomeProbe(next: max(match.following, min(previous, possibleMatch.following)))
    inflight.removeAll()
    inflightBytes = 0
    return true
  }

  /// Records that the entries requested from the shell have arrived, or could not be read.
  mutating func fetched(isRead: Bool, at now: Instant, _ settings: Settings) {
    fetch = nil
    if isRead { unreadable = Setbacks() } else { unreadable.add(at: now, settings) }
    unreadableEntry = isRead ? nil : next
  }

  /// The leader has failed again and again to read the entry that this follower needs next.
  var lacksUnreadableEntry: Bool { unreadable.isRefusal && unreadableEntry == next }

  func mayBeSent(at now: Instant) -> Bool { setbacks.permit(at: now) && unreadable.permit(at: now) }

  mutating func sentSnapshot(at now: Instant, _ settings: Settings) {
    mode = .snapshot(retryAt: now + settings.retransmissionTimeout)
    isOwed = true
  }

  /// Starts the timeout anew. A second copy would only queue behind the first, and make a full link fuller.
  mutating func postponeRetry(at now: Instant, _ settings: Settings) {
    switch mode {
    case .probe(.some): mode = .probe(retryAt: now + settings.probeTimeout)
    case .snapshot(.some): mode = .snapshot(retryAt: now + settings.retransmissionTimeout)
    case .replicate where lossAt != nil: lossAt = now + settings.retransmissionTimeout
    case .probe, .snapshot, .replicate: break
    }
  }

  /// Treats the unanswered messages as lost.
  mutating func failed(at now: Instant, _ settings: Settings) {
    guard isOwed else { return }
    isOwed = false
    setbacks.add(at: now, settings)
  }

  /// It was asked where its log is and says nothing. Who has a slow disk answers that at once; one whose disk refused what had arrived
  /// does not.
  mutating func silent(at now: Instant, _ settings: Settings) {
    failed(at: now, settings)
    held = match
    mode = .probe(retryAt: nil)
  }

  /// With each heartbeat: who was away is not held back for what it refused before.
  mutating func forgetSetbacksIfSilent(at now: Instant, _ settings: Settings) {
    let isHeard = heard.map { now <= $0 + settings.electionTimeout } ?? false
    if !isHeard { setbacks = Setbacks() }
  }

  mutating func beginFeed(from source: Peer, at now: Instant) {
    feed = Feed(source: source, progressAt: now)
    fetch = nil
  }

  /// Starts probing. The entries in flight may be lost, or waiting for a slow disk: the answer tells.
  ///
  /// A follower that has acknowledged nothing to this leader need not be empty, so only its answer moves `next` back.
  mutating func probe() { becomeProbe(next: match.rawValue == 0 ? next : match.following) }

  private mutating func becomeProbe(next: LogIndex) {
    mode = .probe(retryAt: nil)
    self.next = next
    lossAt = nil
    feed = nil
    fetch = nil
  }

  /// The whole of what a check of this value rests on.
  func check(lastIndex: LogIndex) {
    precondition(match < next, "\(peer): match \(match), next \(next)")
    precondition(match <= lastIndex, "\(peer): match \(match) in a log that ends at \(lastIndex)")
    precondition(next <= lastIndex.following, "\(peer): next \(next) in a log that ends at \(lastIndex)")
    precondition(inflight.isEmpty == (inflightBytes == 0), "\(peer): \(inflightBytes) bytes in \(inflight.count)")
  }
}

/// How often in a row a follower that answers has not taken what it was sent: its disk is full, a segment is damaged, or the entries are
/// such as its version or its settings do not take. Sent again and again they would cost the leader its network.
///
/// One that does not answer costs nothing, for what is sent to it is dropped. It gets what it lacks at once when it is back.
struct Setbacks: Hashable, Sendable {
  /// A connection that breaks, and the next one: no reason to wait.
  static let free = 3

  private(set) var count = 0
  /// Nothing is sent before that.
  private(set) var resumeAt: Instant?

  var isRefusal: Bool { count > Self.free }

  func permit(at now: Instant) -> Bool { resumeAt.map { $0 <= now } ?? true }

  mutating func add(at now: Instant, _ settings: Settings) {
    count += 1
    resumeAt = isRefusal ? now + pause(settings) : nil
  }

  /// Twice as long each time, from two heartbeats to ten election time-outs: then a follower that can take them again waits no longer
  /// than a person who looks at it.
  private func pause(_ settings: Settings) -> Duration {
    let doublings = min(count - Self.free, 16)
    return min(settings.heartbeatInterval * (1 << doublings), settings.electionTimeout * 10)
  }
}
