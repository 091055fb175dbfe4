import CommitLog
package import LogFormat
package import ReplicatedState

/// How a leader carries out a command. It does no I/O.
extension Command {
  /// The leader's state at the time of planning. It holds copies of tables: drop it before the next write.
  package struct Context {
    /// With all that was proposed, committed or not; nil while that is not known.
    package var state: DerivedState?
    /// As readers at this node see it.
    package var committedVersion: ClusterVersion
    /// Why this node accepts no writes; nil: it does.
    package var refusal: ProduceError?
    /// Entries of the open turn, which `state` does not include.
    package var unproposedEntries: [RecordBatch]
    /// Whether the open turn also has records of topics.
    package var hasUnproposedRecords: Bool
    package var time: Timestamp
    package var maximumEntryBytes: Int
    /// Whether a partition has records in object storage from an offset on.
    package var hasStoredRecords: (PartitionNumber, Offset) -> Bool = { _, _ in false }
    /// It is nil where only the limits in `state` count.
    package var budget: StateBudget?
    /// During a hold, a command deletes only what it names.
    package var isHeld: () -> Bool = { false }

    package init(
      state: DerivedState?, committedVersion: ClusterVersion, refusal: ProduceError?, unproposedEntries: [RecordBatch],
      hasUnproposedRecords: Bool, time: Timestamp, maximumEntryBytes: Int
    ) {
      self.state = state
      self.committedVersion = committedVersion
      self.refusal = refusal
      self.unproposedEntries = unproposedEntries
      self.hasUnproposedRecords = hasUnproposedRecords
      self.time = time
      self.maximumEntryBytes = maximumEntryBytes
    }
  }

  package struct Plan {
    package enum Stage: Sendable {
      case committed
      /// Committed and applied at this node, so that the caller's next request sees the change.
      case readable
    }

    /// Empty when the command is in effect already: it is answered at once.
    package var entries: [RecordBatch]
    /// A failure here is a refusal that is final only once the entries are committed.
    package var answer: Result<Answer, Failure> = .success(.done)
    package var answerWhen: Stage
    /// The number of topic records in the last entry, for metrics.
    package var records = 0
  }

  /// Whether the open turn is proposed before the command is planned, and the command's entries right after. Otherwise they join
  /// the turn, and count against the bound on uncommitted bytes as records do.
  package var proposesOpenTurnFirst: Bool {
    switch self {
    // They depend on the records that were accepted before them: markers, for one, come behind those.
    case .topic, .transaction, .version, .limits, .append, .table: true
    // Commits of offsets are as frequent as records.
    case .group: false
    case .expiry(let deletion): Command(expiring: deletion.subject).proposesOpenTurnFirst
    }
  }

  /// - Parameter status: of the leader; evaluated only by commands that depend on the members.
  /// - Throws: a refusal that needs no entry.
  package func plan(in context: Context, status: @autoclosure () -> NodeStatus) throws(Failure) -> Plan {
    if let refusal = context.refusal, !isAllowed(despite: refusal) { throw .notWritten(refusal) }
    guard var state = context.state else { throw .notWritten(.notReady) }
    if let budget = context.budget, budget.smallest != nil {
      // The coordinator of groups has refused new ones before.
      let growth: StateBudget.Growth = if case .transaction(_, .start) = self { .newRows } else { .existingRows }
      state.assumeLimits(
        groupBytes: budget.limit(of: .groups, for: .existingRows),
        transactionBytes: budget.limit(of: .transactions, for: growth))
    }
    switch self {
    case .topic(let change): return try Self.plan(change, state, context)
    case .group(let name, let change): return try Self.plan(GroupChanges([(name, change)]), state, context)
    case .transaction(let name, let request): return try Self.plan(request, of: name, state, context)
    case .version(let raise): return try Self.plan(raise, state, context, status())
    case .append(let append): return try Self.plan(append, state, context)
    case .table(var command as MirrorTableCommand) where context.isHeld():
      command.keepsRecords = true
      return try Self.plan(command, state, context)
    case .table(let command): return try Self.plan(command, state, context)
    case .expiry(let deletion): return try Command(expiring: deletion.subject).plan(in: context, status: status())
    case .limits(let limits):
      if let problem = limits.problem { throw .invalid(problem) }
      return Plan(entries: [.change(.limits(limits), timestamp: context.time)], answerWhen: .readable)
    }
  }

  private func isAllowed(despite refusal: ProduceError) -> Bool {
    switch (refusal, self) {
    // These are the way out of a full disk, and the log keeps a reserve for them.
    case (.refused(.noSpace), .topic(.delete)), (.refused(.noSpace), .topic(.softDelete)),
      (.refused(.noSpace), .topic(.alter)),
      (.refused(.noSpace), .topic(.moveStarts)):
      true
    case (.refused(.noSpace), .table(let command)): command.isAllowedOnFullDisk
    case (.oldVersion, .version): true
    default: false
    }
  }

  private static func plan(_ change: TopicChange, _ state: DerivedState, _ context: Context) throws(Failure) -> Plan {
    if let refusal = state.mirrors.refusal(of: change, in: state.topics) { throw .notWritten(.mirrored(refusal)) }
    try checkCompaction(of: change, state, context)
    try context.budget?.checkGrowth(of: .partitions, to: partitionCount(after: change, in: state))
    switch state.topics.verdict(on: change) {
    case .refused(.partitionsOfCluster(let wanted)):
      guard !context.isHeld() else { throw .topic(.partitionsOfCluster(wanted)) }
      let purges = try Self.purges(freeing: wanted, in: state.topics)
      return Plan(entries: (purges + [change]).map { .topicChange($0, timestamp: context.time) }, answerWhen: .readable)
    case .refused(let refusal): throw .topic(refusal)
    // The change that it repeats may not be committed yet. Once this one is, which changes nothing, that is too.
    case .next, .done: return Plan(entries: [.topicChange(change, timestamp: context.time)], answerWhen: .readable)
    }
  }

  private static func partitionCount(after change: TopicChange, in state: DerivedState) -> Int {
    var state = state
    switch change {
    case .create, .alter: state.apply(change)
    case .delete, .softDelete, .undelete, .moveStarts: break
    }
    return state.topics.partitions.count
  }

  /// Compacted topics stay on the disks, so all of the topic would have to come back.
  private static func checkCompaction(of change: TopicChange, _ state: DerivedState, _ context: Context) throws(Failure)
  {
    guard case .alter(let id, _, let settings?) = change, settings.needsKeys, let topic = state.topics.topic(id),
      !topic.settings.needsKeys,
      topic.partitions.compactMap(state.topics.partition).contains(where: {
        context.hasStoredRecords($0.number, $0.startOffset)
      })
    else { return }
    throw .invalid(
      "topic \"\(topic.name)\" has records in object storage, which cannot be compacted: delete its old records first, "
        + "or copy it into a compacted topic")
  }

  /// Deleted topics count against the limit on partitions, and give way to new ones, the oldest first.
  private static func purges(freeing wanted: Int, in topics: TopicTable) throws(Failure) -> [TopicChange] {
    var (wanted, purges) = (wanted, [TopicChange]())
    for topic in topics.topicsByDeletion {
      guard wanted > TopicTable.maximumPartitions else { break }
      purges.append(.delete(id: topic.id))
      wanted -= topic.partitions.count
    }
    guard wanted <= TopicTable.maximumPartitions else { throw .topic(.partitionsOfCluster(wanted)) }
    return purges
  }

  private static func plan(
    _ command: some TableCommand, _ state: DerivedState, _ context: Context
  ) throws(Failure) -> Plan {
    guard !command.writesGroupOffsets || context.unproposedEntries.isEmpty else { throw .notWritten(.notReady) }
    if let changes = command as? AccessChanges {
      try context.budget?.checkGrowth(of: .access, to: accessBytes(after: changes, in: state))
    }
    let entries: [RecordBatch]
    do {
      entries = try command.entries(in: state, at: context.time, maximumEntryBytes: context.maximumEntryBytes)
    } catch { throw .table(error) }
    if command is MirrorTableCommand, command.recordBytes == nil {
      for case .topic(let change) in entries.filter(\.holdsChanges).flatMap(\.changes) {
        try context.budget?.checkGrowth(of: .partitions, to: partitionCount(after: change, in: state))
      }
    }
    return Plan(entries: entries, answerWhen: command.recordBytes == nil ? .readable : .committed)
  }

  private static func accessBytes(after changes: AccessChanges, in state: DerivedState) -> Int {
    var table = state.access
    table.apply(changes)
    return table.byteCount
  }

  private static func plan(_ changes: GroupChanges, _ state: DerivedState, _ context: Context) throws(Failure) -> Plan {
    // A change adds less to the groups than its entry has.
    let reserved = context.unproposedEntries.reduce(0) { $0 + ($1.kind == .groupChanges ? $1.byteCount : 0) }
    guard state.groups.hasSpace(for: changes, reserved: reserved) else { throw .notWritten(.groupsFull) }
    let entry = RecordBatch.groupChanges(changes, timestamp: context.time)
    guard entry.byteCount <= context.maximumEntryBytes else { throw .notWritten(.groupsFull) }
    return Plan(entries: [entry], answerWhen: .committed)
  }

  private static func plan(
    _ request: TransactionRequest, of name: String, _ state: DerivedState, _ context: Context
  ) throws(Failure) -> Plan {
    // Callers that were answered during the last proposal may have appended more already.
    guard !context.hasUnproposedRecords, context.unproposedEntries.isEmpty else { throw .notWritten(.notReady) }
    // Its marker would take an offset that belongs to the source.
    if case .add(_, let partitions) = request,
      let refusal = partitions.sorted().lazy.compactMap({ state.refusal(toWrite: $0) }).first
    {
      throw .notWritten(.mirrored(refusal))
    }
    var planner = TransactionPlanner(state, now: context.time, maximumEntryBytes: context.maximumEntryBytes)
    planner.isHeld = context.isHeld
    let (entries, answer) = planner.plan(request, of: name)
    return Plan(
      entries: entries, answer: answer.map { .producer($0) }.mapError { .notWritten(.transaction($0)) },
      answerWhen: .committed)
  }

  private static func plan(
    _ raise: VersionRaise, _ state: DerivedState, _ context: Context, _ status: NodeStatus
  ) throws(Failure) -> Plan {
    if let refusal = raise.refusal(in: state.clusterVersion, status) { throw .version(refusal) }
    // A raise that is proposed and not committed is repeated, as a change of a topic is.
    let isDone = state.clusterVersion >= raise.version && context.committedVersion >= raise.version
    return Plan(entries: isDone ? [] : [RecordBatch(clusterVersion: raise.version)], answerWhen: .readable)
  }
}
