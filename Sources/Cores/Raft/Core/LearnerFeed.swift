import DequeModule
import LogFormat

/// A follower's view of one learner that it feeds.
struct LearnerFeed: Sendable {
  let learner: Peer
  /// The leader's order lapses then.
  private(set) var expiry: Instant
  /// The next entry to send.
  private(set) var next: LogIndex
  /// The pending request to the shell to read entries.
  var fetch: FetchID?
  /// The last read has failed, and is repeated after the next order.
  var isPaused = false
  /// When the learner was last known to make progress, or had nothing to wait for.
  var progressAt: Instant
  private var match: LogIndex
  private var inflight: Deque<(last: LogIndex, bytes: Int)> = []
  private var inflightBytes = 0
  /// The learner has reported a gap, and gets one message at a time until it makes progress.
  private var isProbing = false

  init(_ order: FeedOrder, at now: Instant, _ settings: Settings) {
    learner = order.learner
    expiry = now + settings.electionTimeout
    match = order.match
    next = order.match.following
    progressAt = now
  }

  /// The bytes that may be sent now; nil when nothing may.
  func allowance(_ settings: Settings) -> Int? {
    guard !isProbing || inflight.isEmpty else { return nil }
    let free = settings.maximumInflightBytes - inflightBytes
    return fetch == nil && !isPaused && free > 0 ? min(free, settings.maximumMessageBytes) : nil
  }

  mutating func renew(by order: FeedOrder, at now: Instant, _ settings: Settings) {
    expiry = now + settings.electionTimeout
    isPaused = false
    acknowledged(order.match, at: now)
    if !inflight.isEmpty, now - progressAt > settings.electionTimeout { self = LearnerFeed(order, at: now, settings) }
  }

  mutating func sent(_ request: AppendRequest, at now: Instant) {
    let bytes = request.batches.reduce(0) { $0 + $1.byteCount }
    if inflight.isEmpty { progressAt = now }
    inflight.append((request.last.index, bytes))
    inflightBytes += bytes
    next = request.last.index.following
  }

  mutating func acknowledged(_ index: LogIndex, at now: Instant) {
    guard index > match else { return }
    match = index
    next = max(next, index.following)
    progressAt = now
    isProbing = false
    while let first = inflight.first, first.last <= index { inflightBytes -= inflight.removeFirst().bytes }
  }

  /// Goes back to the first entry that the learner has not flushed. Every message behind a gap is rejected, and only the first
  /// rejection counts.
  mutating func rejected(previous: LogIndex) {
    guard !isProbing, previous > match else { return }
    isProbing = true
    next = match.following
    fetch = nil
    inflight.removeAll()
    inflightBytes = 0
  }
}
