import ProgLogAPI
import Synchronization

/// Carries out what a ``GroupMembership`` says: calls the coordinator, runs the readers, and lets the program wait.
final class GroupSession: Sendable {
  private struct State {
    var membership: GroupMembership
    /// Those of ``GroupMembership/reading``.
    var readers: Readers?
  }

  private struct Readers: Sendable {
    let reading: GroupMembership.ReadPlan
    let runs: BoundedChannel<RecordRun>
    let stop = ChangeSignal()
  }

  private let calls: GroupCalls
  private let topics: [String]
  private let position: ConsumePosition
  private let follow: Bool
  let configuration: GroupConfiguration
  private let state: Mutex<State>
  /// The coordinator has answered.
  private let answered = ChangeSignal()
  /// The program has done something that the next call may wait for.
  private let programActed = ChangeSignal()

  init(
    _ calls: GroupCalls, topics: [String], position: ConsumePosition, follow: Bool, limit: UInt64?,
    configuration: GroupConfiguration
  ) {
    (self.calls, self.topics, self.position, self.follow) = (calls, topics, position, follow)
    self.configuration = configuration
    self.state = Mutex(
      State(membership: GroupMembership(group: calls.group, configuration: configuration, limit: limit, now: .now)))
  }

  var assignment: GroupAssignment? { self.state.withLock { $0.membership.assignment } }

  // MARK: The coordinator

  /// Until the member fails or the task is cancelled.
  func run() async {
    await withDiscardingTaskGroup { group in
      while true {
        let (seen, start) = (self.programActed.count, ContinuousClock.now)
        let step = self.state.withLock { state in
          if Task.isCancelled { state.membership.failed(.closed) }
          return state.membership.nextStep(at: start)
        }
        switch step {
        case .wait(let end):
          await self.programActed.wait(past: seen, until: end)
          continue
        case .call(let call):
          do { try await self.perform(call, at: start) } catch {
            self.state.withLock { $0.membership.failed(error as? ProgLogError ?? .closed) }
          }
        case .stop: break
        }
        if let readers = self.adjustReaders() { group.addTask { await self.run(readers) } }
        self.answered.bump()
        if step == .stop { return }
      }
    }
  }

  private func perform(_ call: GroupMembership.Call, at start: ContinuousClock.Instant) async throws {
    switch call {
    case .join(let known):
      let (member, assignment) = try await self.calls.join(as: known, topics: self.topics, self.configuration)
      self.state.withLock { $0.membership.joined(member: member, assignment: assignment, at: .now) }
    case .heartbeat(let assignment):
      let answer = try await self.calls.heartbeat(assignment)
      self.state.withLock { $0.membership.heard(answer, sentAt: start, at: .now) }
    case .commit(let offsets, let assignment):
      let isKept = try await self.calls.commit(offsets, assignment)
      self.state.withLock { isKept ? $0.membership.committed(offsets, at: .now) : $0.membership.fenced() }
    }
  }

  /// Commits what was processed, and leaves the group. Call it after ``run()``.
  ///
  /// - Throws: why the offsets were not committed.
  func leave() async throws {
    let membership = self.state.withLock { $0.membership }
    guard !membership.member.isEmpty else { return }
    let (client, group) = (self.calls.client, self.calls.group)
    // Unstructured, because cancellation is the usual way to stop a consumer, and must not stop this. Each call has a timeout.
    try await Task {
      if !client.isClosed {
        do { return try await Self.leave(membership, self.calls) } catch  where client.isClosed {}
      }
      // The same cancellation closes the client.
      try await ProgLogClient.withClient(client.successorConfiguration) {
        try await Self.leave(membership, GroupCalls(client: $0, group: group))
      }
    }.value
  }

  private static func leave(_ membership: GroupMembership, _ calls: GroupCalls) async throws {
    var refusal: ProgLogError?
    if let (offsets, assignment) = membership.uncommitted {
      do {
        if try await !calls.commit(offsets, assignment) { refusal = .ofFencedMember(of: calls.group) }
      } catch ProgLogError.server(let error) {
        // The leader is there, so the member can still leave.
        refusal = .server(error)
      }
    }
    do {
      try await calls.leave(as: membership.member)
    } catch  where !calls.client.isClosed {
      // Nothing is lost: the others get its partitions when its session ends.
    }
    if let refusal { throw refusal }
  }

  // MARK: The readers

  /// Stops the readers of an assignment that is over.
  ///
  /// - Returns: new ones, which the caller has to run.
  private func adjustReaders() -> Readers? {
    let limit = self.calls.client.configuration.readAheadBytes
    let (old, new): (Readers?, Readers?) = self.state.withLock { state in
      let (old, reading) = (state.readers, state.membership.reading)
      guard old?.reading.turn != reading?.turn else { return (nil, nil) }
      state.readers = reading.map { Readers(reading: $0, runs: BoundedChannel(limit: limit)) }
      return (old, state.readers)
    }
    old?.stop.bump()
    old?.runs.finish(.success(()))
    return new
  }

  private func run(_ readers: Readers) async {
    let reader = AssignmentReader(
      calls: self.calls, reading: readers.reading, position: self.position, follow: self.follow,
      skipsDeletedRecords: self.configuration.skipsDeletedRecords, runs: readers.runs)
    await withFirst {
      do {
        try await reader.run()
        // A member that follows and has no partitions waits for its next assignment.
        if !self.follow { readers.runs.finish(.success(())) }
      } catch {
        if !Task.isCancelled { readers.runs.finish(.failure(error)) }
      }
    } or: {
      await readers.stop.wait(past: 0)
    }
  }

  // MARK: The program

  /// Takes the records of the last call as processed.
  ///
  /// - Returns: at least one record; `nil` at the end.
  func next(atMost count: Int) async throws -> ArraySlice<ConsumedRecord>? {
    while true {
      let seen = self.answered.count
      let (delivery, readers) = try self.state.withLock { state in
        state.membership.finishRecords()
        try Task.checkCancellation()
        return (try state.membership.take(atMost: count, at: .now), state.readers)
      }
      switch delivery {
      case .records(let records): return records
      case .end: return nil
      case .receive(let turn):
        guard let readers, readers.reading.turn == turn else {
          await self.answered.wait(past: seen)
          continue
        }
        let runs = try await readers.runs.receive()
        self.state.withLock { $0.membership.received(runs, turn: turn) }
      case .wait:
        self.programActed.bump()
        await self.answered.wait(past: seen)
      }
    }
  }

  /// Takes the records of the last ``next(atMost:)`` as processed, and waits until they are committed.
  func commit() async throws {
    self.state.withLock { $0.membership.requestCommit(at: .now) }
    try await self.waitUntilCommitted()
  }

  /// Appends records, and commits those of the last ``next(atMost:)`` in the same step.
  func append(_ partitions: [PartitionAppend]) async throws -> [Range<UInt64>] {
    self.state.withLock { $0.membership.prepareAppend(at: .now) }
    try await self.waitUntilCommitted()
    let held = self.state.withLock { (offset: $0.membership.offsetInHand, isMember: $0.membership.assignment != nil) }
    guard let (source, next, assignment) = held.offset else {
      precondition(!held.isMember, "a GroupConsumer can append once for each record or batch that it delivers")
      throw ProgLogError.ofFencedMember(of: self.calls.group)
    }
    var offset = GroupPosition(topic: source.topic, partition: source.partition, offset: next).message
    offset.topicID = assignment.topics.first { $0.name == source.topic }?.id ?? ""
    var commit = Log_V2_GroupOffsets()
    (commit.group, commit.member, commit.generation) = (self.calls.group, assignment.member, assignment.generation)
    commit.offsets = [offset]
    let ranges = try await self.calls.client.append(partitions, commit: commit)
    self.state.withLock { $0.membership.appended() }
    self.programActed.bump()
    return ranges
  }

  private func waitUntilCommitted() async throws {
    self.programActed.bump()
    while true {
      let seen = self.answered.count
      try Task.checkCancellation()
      if try self.state.withLock({ try $0.membership.isCommitted() }) { return }
      await self.answered.wait(past: seen)
    }
  }
}
