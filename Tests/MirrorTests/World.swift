import KafkaClient
import LogFormat
import Mirror
import NIOCore
import ReplicaInterface
import Synchronization
import TestSupport

@testable import ReplicatedState

/// A simulated Kafka, and a cluster that plans and applies entries as a leader does. Both fail as the seed says.
actor World: KafkaReader, MirrorTarget {
  struct Topic {
    var id: UInt8
    var isCompacted = false
    var partitions: [SourcePartition]
    var settings: [KafkaSetting] = []
  }

  static let tombstoneLifetime: Int64 = 60_000

  var dice: SeededGenerator
  /// One in so many calls fails; 0: none.
  var failureOdds = 0
  var topics: [String: Topic] = [:]
  var clusterID = "kafka"
  var offsets: [String: [KafkaPartition: Int64]] = [:]
  var shareGroups: [String] = []
  var shareStarts: [KafkaPartition: Int64] = [:]
  /// The starts in the target.
  var queueStarts: [MirroredOffset] = []
  var queueRefusals: [String: String] = [:]
  var sourceACLs: [ACL] = []
  var sourceQuotas: [KafkaQuota] = []
  var isSourceDown = false
  var maximumEntryBytes = 700
  var maximumRecordBytes = 700
  var rights: (acls: Set<ACL>, quotas: Rights.Quotas) = ([], [:])
  private(set) var lastReport = MirrorReport()
  private(set) var state = DerivedState()
  /// The batches in the entries, by partition.
  private(set) var stored: [PartitionNumber: [TopicBatch]] = [:]
  private var index = LogIndex(0)
  let clock = SimulatedClock()
  private let fault: PlantedMirrorFault?
  /// Whether a copier has read the target's view since the last fetch.
  private var isResuming = false

  init(seed: UInt64, planting fault: PlantedMirrorFault? = nil) {
    self.fault = fault
    dice = SeededGenerator(seed: seed)
    state.apply(
      RecordBatch(clusterVersion: .newest).stamped(
        index: LogIndex(1), term: Term(1), baseOffset: Offset(0), appendTime: clock.now))
    index = LogIndex(1)
  }

  func perform<Value: Sendable>(_ body: @Sendable (isolated World) throws -> Value) rethrows -> Value { try body(self) }

  func roll(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &dice) }
  private var fails: Bool { failureOdds > 0 && roll(1...failureOdds) == 1 }

  nonisolated func link(topics: NameSelection = .all, copiesACLs: Bool = false) -> MirrorLink {
    var options = MirrorOptions(name: "old", address: "kafka:9092", topics: topics)
    options.copiesACLs = copiesACLs
    options.clock = { [clock] in clock.now }
    return MirrorLink(source: self, target: self, options: options)
  }

  // MARK: The source

  private func answer<Value>(
    _ names: some Sequence<KafkaPartition>, _ body: (KafkaPartition, SourcePartition) -> Result<Value, KafkaClientError>
  ) throws -> [KafkaPartition: Result<Value, KafkaClientError>] {
    let away = KafkaClientError(isTransient: true, "the broker is away")
    if isSourceDown || fails { throw away }
    var answers: [KafkaPartition: Result<Value, KafkaClientError>] = [:]
    for name in names {
      let partition = topics[name.topic]?.partitions.dropFirst(Int(name.index)).first
      answers[name] = fails ? .failure(away) : partition.map { body(name, $0) } ?? .failure(away)
    }
    return answers
  }

  func cluster() -> KafkaClusterView {
    KafkaClusterView(
      id: clusterID,
      topics: topics.sorted { $0.key < $1.key }.map {
        .init(name: $0, id: Array(repeating: $1.id, count: 16), leaders: $1.partitions.map(\.leader))
      })
  }

  func offsets(
    _ bound: KafkaBound, of partitions: [KafkaPartition]
  ) throws -> [KafkaPartition: Result<Int64, KafkaClientError>] {
    try answer(partitions) {
      let start = fault == .cannotSkip ? 0 : $1.start
      return .success(bound == .start ? start : bound == .end ? $1.end : $1.stableEnd)
    }
  }

  func fetch(
    _ positions: [KafkaPosition], from broker: Int32, maximumBytes: Int, maximumPartitionBytes: Int, wait: Duration
  ) throws -> [KafkaPartition: Result<KafkaFetched, KafkaClientError>] {
    defer { isResuming = false }
    let wanted = Dictionary(uniqueKeysWithValues: positions.map { ($0.partition, $0) })
    return try answer(positions.map(\.partition)) { name, partition in
      guard partition.leader == broker, let position = wanted[name], position.topicID[0] == topics[name.topic]?.id
      else {
        return .failure(KafkaClientError(isTransient: true, "not the leader"))
      }
      return partition.fetch(from: position.offset, maximumBytes: min(maximumPartitionBytes, roll(1...1500))).map {
        var fetched = $0
        if fault == .abortIgnored { fetched.aborted = [] }
        if fault == .startJumpsOnResume, isResuming { fetched.start = position.offset }
        return fetched
      }
    }
  }

  func epochEnds(
    _ epochs: [KafkaPartition: Int32]
  ) throws -> [KafkaPartition: Result<(epoch: Int32, end: Int64), KafkaClientError>] {
    try answer(epochs.keys.sorted()) {
      let epoch = epochs[$0] ?? -1
      return .success(fault == .cutUnnoticed ? (epoch, .max) : $1.epochEnd(epoch))
    }
  }

  func settings(of names: [String]) -> [String: Result<[KafkaSetting], KafkaClientError>] {
    topics.mapValues {
      .success($0.settings + [KafkaSetting("cleanup.policy", $0.isCompacted ? "compact" : "delete", isOverride: false)])
    }
  }

  func groups() -> [KafkaGroup] {
    offsets.keys.sorted().map { KafkaGroup(id: $0, hasMembers: false) }
      + shareGroups.map { KafkaGroup(id: $0, hasMembers: true, isShareGroup: true) }
  }

  func committedOffsets(
    of groups: [String]
  ) -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>] {
    offsets.mapValues { .success($0.mapValues { KafkaCommittedOffset(offset: $0, metadata: "m") }) }
  }

  func startOffsets(
    ofShareGroups groups: [String]
  ) -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>] {
    let starts = shareStarts.mapValues { KafkaCommittedOffset(offset: $0, metadata: "") }
    return Dictionary(uniqueKeysWithValues: groups.map { ($0, .success(starts)) })
  }

  func sizes(of partitions: [KafkaPartition]) -> [KafkaPartition: Int64] {
    Dictionary(uniqueKeysWithValues: partitions.map { ($0, 1000) })
  }

  func acls() -> [KafkaACL] {
    sourceACLs.map {
      KafkaACL(
        resourceType: $0.resourceType.rawValue, name: $0.name.text, patternType: $0.patternType.rawValue,
        principal: $0.principal.text, host: $0.host.text, operation: $0.operation.rawValue,
        permission: $0.permission.rawValue)
    }
  }

  func quotas() -> [KafkaQuota] { sourceQuotas }

  // MARK: The target

  /// A leader that fails has committed some of the entries.
  func submit(_ command: Command) throws {
    let context = Command.Context(
      state: state, committedVersion: .newest, refusal: nil, unproposedEntries: [], hasUnproposedRecords: false,
      time: clock.now, maximumEntryBytes: maximumEntryBytes)
    let entries: [RecordBatch]
    do { entries = try command.plan(in: context, status: { fatalError("no command here needs it") }()).entries } catch {
      if case .table(let refusal) = error { throw refusal }
      throw error
    }
    let isLost = fails
    for entry in entries.prefix(isLost ? roll(0...entries.count) : .max) {
      guard entry.byteCount <= maximumEntryBytes else {
        throw NeverHappened(description: "an entry of \(entry.byteCount) bytes")
      }
      try apply(entry)
    }
    if isLost { throw MirrorError("the leader has changed", isTransient: true) }
  }

  private func apply(_ entry: RecordBatch) throws {
    index = index.advanced(by: 1)
    var bytes = entry.stamped(index: index, term: Term(1), baseOffset: Offset(0), appendTime: clock.now).buffer
    let read = try RecordBatch(decoding: &bytes)
    state.apply(read)
    for part in read.topicParts { stored[part.partition, default: []].append(part.batch) }
  }

  func view(withOffsets: Bool) -> MirrorView {
    var view = MirrorView(
      of: "old", state.mirrors, state.topics, withOffsets ? state.groups : nil, entryBytes: maximumEntryBytes)
    view.maximumRecordBytes = maximumRecordBytes
    view.queueStarts = queueStarts
    view.deletedTopics += lastReport.scope?.deletedTopics ?? []
    if fault == .tombstoneUnnoticed {
      for place in view.topics.indices { view.topics[place].tombstoneMilliseconds = nil }
    }
    isResuming = true
    return view
  }

  func declare(_ topic: TopicDeclaration, validatesOnly: Bool) throws {
    var settings = TopicSettings()
    settings.cleanup = topic.settings["cleanup.policy"] == "compact" ? .compact : .delete
    settings.tombstoneMilliseconds = UInt64(Self.tombstoneLifetime)
    let (name, id) = (try TopicName(topic.name), TopicID(high: 1, low: index.rawValue))
    _ = try state.mirrors.changes(declaring: name, topic.partitions, settings, topic.source, id, in: state.topics)
    if !validatesOnly {
      try submit(
        .table(
          MirrorTableCommand("old", .declare(name, partitions: topic.partitions, settings, topic.source, unusedID: id)))
      )
    }
  }

  func copy(_ copies: [PartitionCopy]) throws {
    var copies = copies
    if fault == .idleStartStays {
      for place in copies.indices where copies[place].end == copies[place].expectedEnd {
        copies[place].start = Offset(0)
      }
    }
    copies = try copies.map { try $0.validated() }
    try submit(.table(MirrorTableCommand("old", .copy(copies))))
  }

  func copy(_ offsets: [MirroredOffset]) throws {
    try submit(.table(MirrorTableCommand("old", .offsets(offsets))))
    guard fault == .offsetBeyondEnd else { return }
    for wanted in offsets {
      guard let topic = state.topics.topicsByName.first(where: { $0.id == wanted.partition.topic }) else { continue }
      let unbounded = CommittedOffset(
        offset: Int64(wanted.offset.rawValue), leaderEpoch: CommittedOffset.copiedEpoch, metadata: wanted.metadata)
      let change = GroupChange.offsets([topic.partitions[wanted.partition.index]: unbounded])
      try apply(.groupChanges(GroupChanges([(wanted.group, change)]), timestamp: clock.now))
    }
  }

  func copy(queueStarts starts: [MirroredOffset]) throws -> [String: String] {
    for var start in starts where queueRefusals[start.group] == nil {
      start.offset = try state.mirrors.position(of: start, from: "old", in: state.topics).offset
      queueStarts.removeAll { $0.group == start.group && $0.partition == start.partition }
      queueStarts.append(start)
    }
    return queueRefusals
  }

  func promote(ends: [TopicID: [Offset]], offsets: [MirroredOffset]) throws {
    try submit(.table(MirrorTableCommand("old", .promote(ends: ends, offsets))))
  }

  func report(_ report: MirrorReport) { lastReport = report }

  func acls() -> Set<ACL>? { rights.acls }
  func quotas() -> Rights.Quotas { rights.quotas }

  func change(_ changes: Rights.Changes) {
    rights.acls = rights.acls.union(changes.added).subtracting(changes.removed)
    for (quota, value) in changes.quotas { rights.quotas[quota] = value }
  }

  /// From the partition's start on.
  func records(of number: PartitionNumber) throws -> [Record] {
    let start = state.topics.partition(number)?.startOffset ?? Offset(0)
    return try (stored[number] ?? []).flatMap { try $0.records }.filter { $0.offset >= start }.map { offset, record in
      Record(
        offset: Int64(offset.rawValue), key: String(buffer: record.key ?? ByteBuffer()),
        value: record.value.map { String(buffer: $0) }, time: record.timestamp.milliseconds)
    }
  }
}

final class SimulatedClock: Sendable {
  private let milliseconds = Atomic<Int64>(1_700_000_000_000)

  var now: Timestamp { Timestamp(milliseconds: milliseconds.load(ordering: .relaxed)) }
  func advance(by step: Int64) { milliseconds.add(step, ordering: .relaxed) }
}
