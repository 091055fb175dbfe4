import Archive
import CommitLog
import LogFormat
import NIOCore
import ReplicatedState
package import SimulatorCore
import Synchronization
import TestSupport

/// Three replicas with real logs on simulated disks, which merge, compact, fetch, repair, archive and restore as a seed says.
///
/// Consensus is taken as given, for ``ClusterSimulation`` tests it: an entry is committed when it is proposed, and one replica at a
/// time is away. The planner, the keeper, the archiver and the restore are those of the server.
package final class MergeSimulation {
  /// The number of occurrences of each kind of event.
  package typealias Counts = [String: Int]

  private final class Findings: Sendable {
    let all = Mutex<[ArchiveFinding]>([])
  }

  static let segmentBytes = 2048
  static let archiveRetention = Duration.seconds(60)

  var random: SeededGenerator
  let transcript: Transcript?
  var counts: Counts = [:]
  var now = Timestamp(milliseconds: 1_800_000_000_000)
  var limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: UInt64(segmentBytes))
  var history: [RecordBatch] = []
  var model = RecordModel()
  var replicas: [MergingReplica] = []
  /// Places in `replicas`.
  var leader = 0
  var away: Int?
  var term = Term(1)
  var survey = LogSurvey()
  /// The files that each merge produced, by its point.
  var results: [LogIndex: [MergedFile]] = [:]
  let store: SimulatedStore
  var archiver: Archiver?
  private let findings = Findings()
  /// Moments that the archive has said it can restore.
  var promised: [(time: Timestamp, folder: String)] = []
  /// In a quarter of the runs: a replica with a damaged segment keeps all other faults from happening.
  private let damagesSegments: Bool

  private init(seed: UInt64, transcript: Transcript?) {
    (random, store, self.transcript) = (SeededGenerator(seed: seed), SimulatedStore(seed: ~seed), transcript)
    damagesSegments = Dice.draws("damaged segments", percent: 25, seed: seed)
    var pressureDice = Dice(seed: seed, stream: "pressure")
    // Merging must keep its promises, and come to an end, however little a merge has to gain.
    limits.pressure = [.ample, .low, .ample, .ample, .short][pressureDice.below(5)]
  }

  package static func run(seed: UInt64, transcript: Transcript? = nil) async throws(SimulationFailure) -> Counts {
    let simulation = MergeSimulation(seed: seed, transcript: transcript)
    do { try await simulation.run() } catch {
      throw SimulationFailure(
        seed: seed, place: "entry \(simulation.history.count)", what: "\(error)", transcript: transcript?.lines ?? [])
    }
    return simulation.counts
  }

  func below(_ limit: Int) -> Int { Int.random(in: 0..<limit, using: &random) }

  func oneOf<Value>(_ values: Value...) -> Value { values[below(values.count)] }

  func note(_ event: String, _ detail: @autoclosure () -> String = "") {
    counts[event, default: 0] += 1
    transcript?.add("\(now.milliseconds % 10_000_000) \(event) \(detail())")
  }

  var present: [MergingReplica] { replicas.indices.filter { $0 != away }.map { replicas[$0] } }

  private func run() async throws {
    (limits.retention.maximumAge, limits.maximumKeys) = (oneOf(nil, nil, .seconds(90)), oneOf(3, 1000))
    replicas = try (0..<3).map { try MergingReplica(name: "replica \($0)", seed: random.next()) }
    for _ in 0..<oneOf(0, 2, 12) { try writeLog() }
    try commit([RecordBatch(clusterVersion: .newest)])
    for _ in 0..<3 { try createTopic() }
    for _ in 0..<oneOf(40, 80, 160) {
      // No entry may have the time of an earlier upload, or a restore to that time could end before or after it.
      now = now.advanced(by: .milliseconds(below(20) == 0 ? 30_000 : 1 + below(500)))
      switch below(20) {
      case 0..<7: try write()
      case 7: try changeTopics()
      case 8..<11: try lead()
      case 11..<16: for replica in present where below(4) > 0 { try keep(replica) }
      case 16: try check(present[below(present.count)])
      case 17: try await archive()
      default: try damagesSegments && below(3) > 0 ? damageSegment() : harm()
      }
    }
    try check(replicas[leader])
    try await restore()
    try settle()
    try await repairArchive()
  }

  // MARK: Clients

  func commit(_ entries: [RecordBatch]) throws {
    for entry in entries {
      let stamped = entry.stamped(
        index: LogIndex(UInt64(history.count + 1)), term: term, baseOffset: history.last?.nextOffset ?? Offset(0),
        appendTime: now)
      if let transcript, let change = entry.mergeChange.map({ "\($0)" }) ?? entry.topicChange.map({ "\($0)" }) {
        transcript.add("  \(stamped.index): \(change)")
      }
      history.append(stamped)
      try model.apply(stamped)
    }
    for replica in present { try catchUp(replica) }
  }

  private func value() -> ByteBuffer { ByteBuffer(repeating: UInt8(below(256)), count: below(120)) }

  private func writeLog() throws {
    var builder = RecordBatch.Builder()
    for _ in 0...below(3) { builder.append(value(), timestamp: now) }
    try commit([builder.finish()])
  }

  private func write() throws {
    let partitions = model.partitions.dropFirst().filter { _ in below(2) == 0 }
    guard below(6) > 0, !partitions.isEmpty else { return try writeLog() }
    let name: String? = oneOf(nil, nil, nil, "a", "b")
    let producer = try name.map { name in
      let known = model.state.transactions.sessions[name]?.producer
      let producer =
        try known ?? transact(.start(current: nil, timeoutMilliseconds: 60_000, unusedID: Int64(history.count)), name)
      return try transact(.add(producer, Set(partitions)), name)
    }
    let batches = try partitions.map { partition in
      var builder = TopicBatch.Builder(
        producer: producer.map { TopicProducer(id: $0.id, epoch: $0.epoch, sequence: 0) })
      for _ in 0...below(4) {
        builder.append(
          key: ByteBuffer(integer: UInt8(below(oneOf(3, 30)))), value: below(5) == 0 ? nil : value(),
          headers: oneOf([], [.init(name: "h", value: nil)]), timestamp: Timestamp(milliseconds: Int64(below(1 << 40))))
      }
      let batch = try builder.finish().compressed(with: below(4) == 0 ? oneOf(.gzip, .snappy, .lz4, .zstd) : .none)
      return (partition: partition, batch: producer == nil ? batch : batch.transactional)
    }
    try commit([
      RecordBatch(topics: batches, baseOffsets: partitions.compactMap { model.state.topics.partition($0)?.nextOffset })
    ])
    if let name, let producer, below(3) > 0 { try transact(.end(producer, commits: below(3) > 0), name) }
  }

  @discardableResult
  func transact(_ request: TransactionRequest, _ name: String) throws -> ProducerEpoch {
    let plan = TransactionPlanner(model.state, now: now, maximumEntryBytes: 1 << 20).plan(request, of: name)
    try commit(plan.entries)
    return try plan.answer.get()
  }

  private func createTopic() throws {
    var settings = TopicSettings(
      retentionMilliseconds: oneOf(nil, 5000, 60_000, .max), retentionBytes: oneOf(nil, nil, nil, 1500))
    settings.cleanup = oneOf(.delete, .delete, .compact, .compact, .both)
    (settings.minimumLagMilliseconds, settings.maximumLagMilliseconds) = (oneOf(nil, nil, 3000), oneOf(nil, 20_000))
    settings.tombstoneMilliseconds = oneOf(1000, 20_000, 300_000)
    let id = TopicID(high: 0, low: UInt64(history.count))
    try commit([
      .topicChange(
        .create(id: id, name: TopicName("t\(below(4))"), partitions: 1 + below(2), settings: settings), timestamp: now)
    ])
  }

  private func changeTopics() throws {
    guard let topic = model.state.topics.topicsByName.randomElement(using: &random), below(3) > 0,
      let partition = model.state.topics.partition(topic.partitions[0])
    else { return try createTopic() }
    var settings = topic.settings
    settings.cleanup = oneOf(.delete, .compact, .both)
    let start = Offset(UInt64(below(Int(partition.nextOffset.rawValue) + 1)))
    let change: TopicChange = oneOf(
      .delete(id: topic.id), .alter(id: topic.id, partitions: nil, settings: settings),
      .moveStarts(log: Offset(0), index: LogIndex(0), partitions: [partition.number: start]))
    try commit([.topicChange(change, timestamp: now)])
  }

  // MARK: The archive

  private func archive() async throws {
    let replica = replicas[leader]
    do {
      if archiver == nil { archiver = try await makeArchiver(of: replica.log, cluster: "c") }
      guard let archiver else { return }
      if replica.isCurrent, !replica.mayLack {
        try await archiver.uploadBase(CommittedState(model.state, end: replica.log.flushedEnd), now: now)
      }
      while try await !archiver.uploadEntries(before: replica.log.flushedEnd.nextIndex, asOf: now) {}
      if let period = archiver.index.periods.last {
        let times = [period.upperBound, max(period.lowerBound, period.upperBound.advanced(by: .seconds(-3)))]
        promised += times.map { ($0, archiver.folder.name) }
      }
      note("uploads", "\(archiver.index.periods)")
      try await archiver.collect(by: Ages(at: now))
      if replica.isCurrent, !replica.mayLack {
        try await archiver.check(before: replica.log.flushedEnd.nextIndex, now: now)
      }
    } catch is SimulatedStore.Unavailable { note("faults of the store") }
    for finding in findings.all.withLock({ exchange(&$0, with: []) }) {
      switch finding {
      case .gap, .hole: note("gaps in the archive")
      case .unproven: note("new folders after gaps")
      // A late listing together with a failed request looks like a loss.
      case .lost(let keys) where Set(keys).isSubset(of: store.keys): break
      default: throw BrokenPromise("\(finding)")
      }
    }
  }

  private func makeArchiver(of log: Log, cluster: String) async throws -> Archiver {
    var limits = Archiver.Limits()
    // One request at a time, so that the seed decides which of them fail.
    (limits.pieceBytes, limits.width, limits.openFiles) = (8 * Self.segmentBytes, 1, 2)
    return try await Archiver(
      log, cluster: cluster, store: store, retention: Self.archiveRetention, threads: nil, limits: limits,
      committedEnd: { log.flushedEnd.nextIndex },
      report: { [findings] finding in findings.all.withLock { $0.append(finding) } })
  }

  /// Whichever objects are lost, one check and the uploads after it make the newest moment restorable again.
  private func repairArchive() async throws {
    store.isReliable = true
    let source = replicas[leader].log
    let (archiver, end) = (try await makeArchiver(of: source, cluster: "c"), source.flushedEnd)
    for losesObjects in [false, true] {
      for key in store.keys where losesObjects && below(4) == 0 {
        note("lost objects", key)
        try store.delete(key)
      }
      now = now.advanced(by: .seconds(1))
      try await archiver.check(before: end.nextIndex, now: now)
      try await archiver.uploadBase(CommittedState(model.state, end: end), now: now)
      for _ in 0..<2 { while try await !archiver.uploadEntries(before: end.nextIndex, asOf: now) {} }
    }
    let log = try MergingReplica(name: "repaired", seed: random.next()).log
    let index = ArchiveIndex(cluster: archiver.folder.name, listing: try store.list("c"))
    try await Restore(index, in: store, to: nil).run(into: log)
    guard log.derivedState == model.state else { throw BrokenPromise("a repaired archive restores another state") }
  }

  /// A restore has the entries up to its time and no others, and so has a restore of the restored log's own archive.
  private func restore() async throws {
    let recent = promised.filter { $0.time.advanced(by: Self.archiveRetention) >= now }
    guard let (time, folder) = recent.randomElement(using: &random) else { return }
    store.isReliable = true
    var then = RecordModel()
    for entry in history where entry.appendTime <= time { try then.apply(entry) }
    for cluster in [folder, "restored"] {
      note("restores", "of \(cluster) to \(time.milliseconds % 10_000_000)")
      let log = try MergingReplica(name: cluster, seed: random.next()).log
      let outcome = try await Restore(
        ArchiveIndex(cluster: cluster, listing: store.list(cluster)), in: store, to: cluster == folder ? time : nil
      ).run(into: log)
      if let fault = outcome.faults.first { throw BrokenPromise(fault) }
      guard log.derivedState == then.state else {
        throw BrokenPromise("a restore ends at \(log.flushedEnd), with another state")
      }
      for partition in then.partitions { try then.compare(partition, in: log, now: now, readBytes: 1 << 20) }
      guard cluster == folder, below(4) == 0 else { return }
      let second = try await makeArchiver(of: log, cluster: "restored")
      try await second.uploadBase(CommittedState(then.state, end: log.flushedEnd), now: now)
      while try await !second.uploadEntries(before: log.flushedEnd.nextIndex, asOf: now) {}
    }
  }
}
