import LogFormat

/// Compares a leader's disk with those of the other voters, by timing one entry at a time on both sides.
///
/// The others can commit without the leader, but its readers get only what is on its own disk. The comparison needs no message of
/// its own, so it works beside members of every release. When all disks are slow it finds nothing.
struct DiskComparison: Hashable, Sendable {
  /// An entry that is not on the leader's disk yet.
  struct Sample: Hashable {
    var index: LogIndex
    var proposedAt: Instant
    /// How long another voter took to flush it.
    var first: Duration?
    /// How long a quorum of the others took.
    var quorum: Duration?
  }

  private struct Window: Hashable {
    var start: Instant
    var samples = 0
    /// The samples for which the leader took at least twice as long, so that one long sync decides nothing.
    var slowSamples = 0
    var own = Duration.zero
    var others = Duration.zero
  }

  /// The others' times include a round trip, and a healthy disk varies by less. A disk that is ten times slower is well above it.
  private static let factor = 3
  /// A smaller delay costs readers less than a change of leader costs producers.
  private static let leastDelay = Duration.milliseconds(5)
  private static let leastSamples = 4

  private(set) var sample: Sample?
  private var window: Window?
  /// The delay that the latest samples add up to, of which each was much slower on the leader's disk.
  private var consecutiveDelay = Duration.zero

  mutating func proposed(_ index: LogIndex, at now: Instant) {
    if sample == nil { sample = Sample(index: index, proposedAt: now) }
  }

  mutating func flushedElsewhere(through index: LogIndex, at now: Instant) {
    guard let sample, sample.first == nil, sample.index <= index else { return }
    self.sample?.first = now - sample.proposedAt
  }

  /// Call it after each event.
  ///
  /// - Returns: whether the samples have just shown that the leader's disk is much the slower one.
  mutating func advance(committed: LogIndex, flushed: LogIndex, at now: Instant, _ settings: Settings) -> Bool {
    guard let sample else { return false }
    let elapsed = now - sample.proposedAt
    guard flushed >= sample.index else {
      if sample.quorum == nil, committed >= sample.index { self.sample?.quorum = elapsed }
      return false
    }
    self.sample = nil
    let others = sample.quorum ?? elapsed
    // With syncs of most of a second, a window would take longer than clients can wait.
    consecutiveDelay = elapsed >= others * Self.factor ? consecutiveDelay + (elapsed - others) : .zero
    if consecutiveDelay >= settings.diskTimeout * 3 / 2, elapsed - others >= Self.leastDelay {
      self = DiskComparison()
      return true
    }
    var next = window ?? Window(start: sample.proposedAt)
    next.samples += 1
    if elapsed > others * 2 { next.slowSamples += 1 }
    next.own += elapsed
    next.others += others
    guard next.samples >= Self.leastSamples, now - next.start >= settings.diskTimeout * 2 else {
      window = next
      return false
    }
    window = nil
    return next.slowSamples * 2 > next.samples && next.own >= next.others * Self.factor
      && next.own - next.others >= Self.leastDelay * next.samples
  }

  /// Whether the leader's disk still lacks an entry that another voter has flushed long ago.
  func isStalled(at now: Instant, timeout: Duration) -> Bool {
    guard let sample, let first = sample.first else { return false }
    return now - sample.proposedAt >= max(first * Self.factor, first + timeout)
  }
}

/// Spaces out a node's handovers for a slow disk. The work of leading, such as uploads, may be what slows a disk down, and leadership
/// would then go round the cluster without end.
struct HandoverBackoff: Sendable {
  /// The pause is ten disk timeouts at first and doubles up to about 40 minutes.
  private static let firstPause = 10
  private static let maximumDoublings = 8

  /// The wait for a stalled disk doubles up to 32 disk timeouts, so a disk that hangs is always left.
  private static let maximumStallDoublings = 5
  /// A stall has shown already that leading may be the cause, so the first pause after one is eight times as long.
  private static let doublingsAfterStall = 3
  /// Stalls are forgotten after so many disk timeouts without one.
  private static let stallMemory = 600

  private var doublings = 0
  private var resumeAt: Instant?
  private var stalls: (count: Int, lastTerm: Term, lastTime: Instant)?

  /// How much longer than another voter this node may take to flush an entry, as the leader of `term`.
  func stallTimeout(in term: Term, at now: Instant, _ settings: Settings) -> Duration {
    guard let stalls else { return settings.diskTimeout }
    let earlier = recentStalls(at: now, settings) - (stalls.lastTerm == term ? 1 : 0)
    return settings.diskTimeout * (1 << min(max(earlier, 0), Self.maximumStallDoublings))
  }

  /// All attempts to hand over one term count as one.
  mutating func noteStall(in term: Term, at now: Instant, _ settings: Settings) {
    if stalls?.lastTerm != term { stalls = (recentStalls(at: now, settings) + 1, term, now) }
  }

  private func recentStalls(at now: Instant, _ settings: Settings) -> Int {
    stalls.map { now - $0.lastTime < settings.diskTimeout * Self.stallMemory ? $0.count : 0 } ?? 0
  }

  /// - Returns: false during the pause.
  mutating func take(at now: Instant, _ settings: Settings) -> Bool {
    let first = settings.diskTimeout * Self.firstPause
    if let resumeAt {
      guard now >= resumeAt else { return false }
      let isForgotten = now - resumeAt > first * (2 << Self.maximumDoublings)
      doublings = isForgotten ? 0 : min(doublings + 1, Self.maximumDoublings)
    }
    if recentStalls(at: now, settings) > 0 { doublings = max(doublings, Self.doublingsAfterStall) }
    resumeAt = now + first * (1 << doublings)
    return true
  }
}
