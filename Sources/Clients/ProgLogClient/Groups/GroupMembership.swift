import DequeModule

/// A member of a consumer group: which call it makes next, which records its program gets, and which offsets it may
/// commit. A value without clock.
///
/// ```
/// joining ──assignment──► reading ──rebalance──► releasing ──processed and committed──► joining
///    ▲                       └────────fenced─────────┘
///    └──────────────────────────────────┘
/// ```
///
/// It makes one call at a time, so commits cannot overtake each other. Records count as processed only when the program
/// comes back for more, or says so.
struct GroupMembership: Sendable {
  typealias Instant = ContinuousClock.Instant
  typealias Offsets = [TopicPartition: UInt64]

  enum Call: Sendable, Hashable {
    /// Answered by ``joined(member:assignment:at:)``.
    case join(member: String)
    /// Answered by ``heard(_:sentAt:at:)``.
    case heartbeat(GroupAssignment)
    /// Answered by ``committed(_:at:)`` or ``fenced()``.
    case commit(Offsets, GroupAssignment)
  }

  enum Step: Sendable, Hashable {
    case call(Call)
    /// Until then, or until the program has done something.
    case wait(until: Instant)
    /// The member has failed.
    case stop
  }

  enum GroupState: Sendable, Hashable {
    case stable
    case rebalancing
    case fenced
  }

  enum Delivery: Sendable, Hashable {
    case records(ArraySlice<ConsumedRecord>)
    /// Get records from the readers, and pass them to ``received(_:turn:)``.
    case receive(turn: Int)
    /// Until the next answer of the coordinator.
    case wait
    case end
  }

  /// The assignment that the readers have to read.
  struct ReadPlan: Sendable, Hashable {
    /// Counts the assignments. Generations cannot: a member may join one twice.
    let turn: Int
    let assignment: GroupAssignment
    /// How many partitions each topic had when the member first joined. All records in later ones are new to it.
    let originalCounts: [String: Int]
  }

  private enum Phase: Sendable {
    case joining
    case reading(GroupAssignment)
    /// The group waits for this member, which still has its partitions until it has committed.
    case releasing(GroupAssignment)
  }

  /// A member learns of a rebalance by its heartbeats, and all others wait for it meanwhile.
  private static let longestHeartbeatInterval = Duration.seconds(1)
  /// Each commit is an entry of the log.
  private static let shortestCommitInterval = Duration.milliseconds(10)

  private let group: String
  private let configuration: GroupConfiguration
  private var phase = Phase.joining
  /// Empty: it has none.
  private(set) var member = ""
  private var turn = 0
  private var originalCounts: [String: Int] = [:]
  private var failure: ProgLogError?

  private var nextHeartbeat: Instant
  private var nextCommit: Instant
  /// Until then the coordinator keeps the member, even if it hears nothing more.
  private var sessionEnd: Instant

  /// Read, and not yet given to the program.
  private var buffer: Deque<RecordRun> = []
  private var hasReadAll = false
  /// How many records the program still wants.
  private var left: UInt64
  /// The offset that counts as processed once the program has finished with its current records.
  private var inHand: (source: TopicPartition, next: UInt64)?
  /// When the program last had its turn; nil: it waits for records.
  private var busySince: Instant?
  /// Processed, and not yet committed.
  private var processed: Offsets = [:]
  /// The member was fenced before it could commit the last records that the program got.
  private var hasLostProgress = false
  private var isAwaitingCommit = false

  /// - Parameter limit: of records; `nil`: none.
  init(group: String, configuration: GroupConfiguration, limit: UInt64?, now: Instant) {
    self.group = group
    self.configuration = configuration
    self.left = limit ?? .max
    (self.nextHeartbeat, self.nextCommit, self.sessionEnd, self.busySince) = (now, now, now, now)
  }

  /// nil: it has no partitions.
  var assignment: GroupAssignment? {
    switch self.phase {
    case .joining: nil
    case .reading(let assignment), .releasing(let assignment): assignment
    }
  }

  /// nil: nothing is to be read.
  var reading: ReadPlan? {
    guard self.failure == nil, case .reading(let assignment) = self.phase else { return nil }
    return ReadPlan(turn: self.turn, assignment: assignment, originalCounts: self.originalCounts)
  }

  /// The offsets that are processed and may still be committed.
  var uncommitted: (offsets: Offsets, assignment: GroupAssignment)? {
    self.processed.isEmpty ? nil : self.assignment.map { (self.processed, $0) }
  }

  // MARK: The coordinator

  mutating func nextStep(at now: Instant) -> Step {
    if let since = self.busySince, now - since > self.configuration.processingTimeout {
      self.failed(
        .deadlineExceeded(
          waitingFor: "the program to ask for more records of group \"\(self.group)\"",
          timeout: self.configuration.processingTimeout))
    }
    guard self.failure == nil else { return .stop }
    switch self.phase {
    case .joining:
      // A program that is still busy with partitions that it has lost is not ready for new ones.
      return self.inHand == nil ? .call(.join(member: self.member)) : .wait(until: now + self.heartbeatInterval)
    case .releasing(let assignment) where self.inHand == nil:
      guard self.processed.isEmpty else { return .call(.commit(self.processed, assignment)) }
      self.phase = .joining
      return .call(.join(member: self.member))
    case .reading(let assignment), .releasing(let assignment):
      if now >= self.nextHeartbeat { return .call(.heartbeat(assignment)) }
      if now >= self.nextCommit {
        guard self.processed.isEmpty else { return .call(.commit(self.processed, assignment)) }
        self.nextCommit = now + self.commitInterval
      }
      return .wait(until: min(self.nextHeartbeat, self.nextCommit))
    }
  }

  /// - Parameter assignment: `nil`: it has to join again.
  mutating func joined(member: String, assignment: GroupAssignment?, at now: Instant) {
    self.member = member
    guard let assignment else { return }
    self.phase = .reading(assignment)
    self.turn += 1
    self.hasReadAll = false
    self.originalCounts.merge(assignment.topics.map { ($0.name, $0.partitionCount) }) { first, _ in first }
    self.sessionEnd = now + self.configuration.sessionTimeout
    (self.nextHeartbeat, self.nextCommit) = (now + self.heartbeatInterval, now + self.commitInterval)
  }

  mutating func heard(_ state: GroupState, sentAt: Instant, at now: Instant) {
    guard state != .fenced else { return self.fenced() }
    self.sessionEnd = sentAt + self.configuration.sessionTimeout
    self.nextHeartbeat = now + self.heartbeatInterval
    guard state == .rebalancing, case .reading(let assignment) = self.phase else { return }
    self.phase = .releasing(assignment)
    self.buffer = []
  }

  mutating func committed(_ offsets: Offsets, at now: Instant) {
    self.processed = self.processed.filter { offsets[$0.key] != $0.value }
    // A program that waits for its commit may have finished its records after this one was sent.
    if !self.isAwaitingCommit || self.processed.isEmpty { self.nextCommit = now + self.commitInterval }
  }

  /// Others may have its partitions already, and deliver again what it has not committed.
  mutating func fenced() {
    if self.inHand != nil || !self.processed.isEmpty { self.hasLostProgress = true }
    (self.phase, self.buffer, self.processed) = (.joining, [], [:])
  }

  /// The first failure counts. What was processed can still be committed when the member leaves.
  mutating func failed(_ error: ProgLogError) {
    self.failure = self.failure ?? error
  }

  private var heartbeatInterval: Duration {
    min(Self.longestHeartbeatInterval, self.configuration.sessionTimeout / 3)
  }

  private var commitInterval: Duration { max(self.configuration.commitInterval, Self.shortestCommitInterval) }

  // MARK: The readers

  /// - Parameter runs: `nil`: all partitions are at their ends.
  mutating func received(_ runs: [RecordRun]?, turn: Int) {
    guard self.reading?.turn == turn else { return }
    if let runs { self.buffer += runs } else { self.hasReadAll = true }
  }

  // MARK: The program

  /// The program has processed the records that it got last.
  mutating func finishRecords() {
    if let (source, next) = self.inHand, self.assignment != nil { self.processed[source] = next }
    self.inHand = nil
  }

  /// The program has processed the records that it got last, and wants up to `count` more.
  mutating func take(atMost count: Int, at now: Instant) throws(ProgLogError) -> Delivery {
    self.finishRecords()
    self.isAwaitingCommit = false
    if let failure = self.failure { throw failure }
    let delivery = self.delivery(atMost: count, at: now)
    switch delivery {
    case .records, .end: self.busySince = now
    case .receive, .wait: self.busySince = nil
    }
    return delivery
  }

  private mutating func delivery(atMost count: Int, at now: Instant) -> Delivery {
    guard self.left > 0 else { return .end }
    // A process that was suspended or cut off for a whole session may have lost its partitions without knowing it.
    guard case .reading = self.phase, now < self.sessionEnd else { return .wait }
    while var run = self.buffer.popFirst() {
      let records = run.records.prefix(min(max(1, count), Int(clamping: self.left)))
      guard let last = records.last else {
        self.processed[run.source] = run.next
        continue
      }
      run.records = run.records.dropFirst(records.count)
      if !run.records.isEmpty { self.buffer.prepend(run) }
      self.inHand = (run.source, run.records.isEmpty ? run.next : last.offset + 1)
      self.left -= UInt64(records.count)
      self.hasLostProgress = false
      return .records(records)
    }
    return self.hasReadAll ? .end : .receive(turn: self.turn)
  }

  /// The program has processed the records that it got last, and waits for ``isCommitted()``.
  mutating func requestCommit(at now: Instant) {
    self.finishRecords()
    self.isAwaitingCommit = true
    self.nextCommit = now
  }

  /// The program wants to commit the records that it has in an append, and first waits for ``isCommitted()``: an earlier commit that
  /// arrived after the append would move the offset back.
  mutating func prepareAppend(at now: Instant) {
    self.isAwaitingCommit = true
    self.nextCommit = now
  }

  /// The offset that an append commits for the program's current records; nil: it has none, or the member has lost
  /// their partition.
  var offsetInHand: (source: TopicPartition, next: UInt64, assignment: GroupAssignment)? {
    guard let (source, next) = self.inHand, let assignment = self.assignment else { return nil }
    return (source, next, assignment)
  }

  /// The append has committed the records that the program has.
  mutating func appended() { (self.inHand, self.hasLostProgress) = (nil, false) }

  /// Whether all that the program has processed is committed. Throws if it never will be.
  func isCommitted() throws(ProgLogError) -> Bool {
    if self.hasLostProgress { throw .ofFencedMember(of: self.group) }
    if self.processed.isEmpty { return true }
    if let failure = self.failure { throw failure }
    return false
  }
}

extension ProgLogError {
  static func ofFencedMember(of group: String) -> ProgLogError {
    .server(
      ServerError(
        code: "FAILED_PRECONDITION",
        message: "group \"\(group)\" went on without this member before it had committed: "
          + "its last records will be delivered again",
        reason: LogReason.memberFenced.rawValue, metadata: ["group": group]))
  }
}
