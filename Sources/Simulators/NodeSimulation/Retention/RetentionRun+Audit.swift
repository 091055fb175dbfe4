import Archive
import Broker
import CommitLog
import LogFormat
import MergeSimulator
import NIOCore
import ReplicaInterface
import ReplicatedState
import Replication

/// Looks at what the cluster has, and shows it to the model.
extension RetentionRun {
  /// The records of a partition. Only a merge or another leader can change those that were read before.
  struct Reading {
    var leaderChanges: Int
    var manifestRevision: LogIndex
    /// The log serves the files of a merge some time after its manifest has changed.
    var files: [MergedFile]
    var lacksMerge: Bool
    var records: [Int: RecordContent] = [:]
    var end = 0
  }

  /// An idle node looks for work once a second.
  static let settlingTime = Duration.milliseconds(1100)
  /// A deletion takes several rounds, for which skips leave no time. So what is overdue gets this many more.
  private static let lastChances = 8
  private static let timePerChance = Duration.minutes(20)
  private static let readBytes = 1 << 20

  /// Gives the cluster time to act, and then checks everything.
  func settle() throws {
    // A leader looks after groups from the first request about them.
    let server = try site.leader()
    _ = try site.ask(server) { server.broker.groups.administer(for: caller(.admin, at: server), $0) }
    try site.run(for: Self.settlingTime)
    try audit()
    try auditBackups()
    for id in model.contents.schemas.keys.sorted() {
      let isServed = try callRegistry("GET", "/schemas/ids/\(id)", by: .admin) != nil
      try model.observe(schema: id, isServed: isServed)
    }
  }

  func awaitDeletions() throws {
    // Whatever becomes overdue meanwhile has its own chances after the next wait.
    let deadline = model.time
    for chance in 0... {
      try noteStoredJobs()
      try noteCompactedJobs()
      var judge = model
      judge.time = deadline
      guard let finding = try judge.overdue ?? judge.surplus(in: usedSpace()) else { return }
      guard chance < Self.lastChances else { throw finding }
      try site.skip(Self.timePerChance)
      try settle()
    }
  }

  /// Checks the topics, their records and the groups.
  func audit() throws {
    let server = try site.leader()
    _ = try site.ask(server) { server.replica.awaitCommitted(completion: $0) }
    catchUp()
    var seen: [(topic: Int, partition: Int, reading: Reading)] = []
    for topic in model.topics(.live) {
      let numbers = topic == RetentionModel.logTopic ? .log : try serverTopic(topic)?.partitions
      guard let numbers, numbers.count == model.contents.topics[topic].partitions.count else {
        throw RetentionFinding(
          "an acknowledged write is kept", "topic \(model.contents.topics[topic].name) lacks partitions")
      }
      for (index, number) in numbers.enumerated() { seen.append((topic, index, try read(number, at: server))) }
    }
    catchUp()
    model.reviewJobs()
    for (topic, partition, reading) in seen {
      try model.adopt(reading.records, before: reading.end, in: topic, partition: partition)
    }
    model.review()
    for (topic, partition, reading) in seen {
      try model.observe(reading.records, in: topic, partition: partition, lacksMerge: reading.lacksMerge)
    }
    model.observedAt = model.time.now
    model.appendingQueue = nil
    model.mayHaveOtherFiles = false
    try server.process.loop.enter { try auditTables(at: server) }
  }

  private func auditTables(at server: Server) throws {
    guard let table = server.replica.topics, let groups = server.replica.groups else { return }
    for topic in model.topics(.deleted) where topicIDs[topic].map(server.broker.topicAdmin.isRestorable) != true {
      try model.observeLoss(ofDeleted: topic)
    }
    let topics = table.topicsByName + table.deletedTopics
    for name in model.contents.groups.keys.sorted() {
      let offsets = groups.groups[name].map { group in
        topicIDs.compactMapValues { id in
          topics.first { $0.id == id }.flatMap { group.offsets[$0.partitions[0]] }.map { Int($0.offset) }
        }
      }
      try model.observe(offsets: offsets, of: name)
    }
  }

  func auditBackups() throws {
    guard !model.backups.isEmpty, let index = archiveIndex else { return }
    try model.observe(archiveFolder: index.cluster)
    for (number, backup) in model.backups.enumerated().reversed() {
      let time = Self.timestamp(at: backup.time.now.trueTime)
      // If the clocks have shown that time again, a restore to it succeeds with a later base.
      if backup.grounds != nil, index.bases.allSatisfy({ $0.entries.upperBound.rawValue > backup.end }) {
        try model.observeLoss(ofBackup: number, isBeyondNewest: false, "all bases are later")
        continue
      }
      do { _ = try index.backup(at: time) } catch {
        try model.observeLoss(ofBackup: number, isBeyondNewest: index.restorableUntil ?? time < time, "\(error)")
      }
    }
  }

  func serverTopic(_ topic: Int) throws -> Topic? {
    let server = try cluster.leader?.server ?? site.leader()
    return server.process.loop.enter { topicIDs[topic].flatMap { server.replica.topics?.topic($0) } }
  }

  /// Reads as a consumer does. The store works meanwhile, because the model needs an answer.
  private func read(_ number: PartitionNumber, at server: Server) throws -> Reading {
    let partition = server.broker.catalog.partition(number, .readUncommitted)
    var reading = Reading(
      leaderChanges: model.time.now.leaderChanges, manifestRevision: server.log.derivedState.manifest.revision,
      files: Array(server.log.merged.files),
      lacksMerge: server.log.merged.files != server.log.derivedState.manifest.files)
    if let known = readings[number], known.leaderChanges == reading.leaderChanges,
      known.manifestRevision == reading.manifestRevision, known.files == reading.files
    {
      reading = known
    }
    let wasDown = site.services.store?.isDown == true
    defer { if wasDown { site.services.store?.isDown = true } }
    try site.wait(for: "the records of a partition") {
      while let extent = server.process.loop.enter({ partition.extent }) {
        reading.records = reading.records.filter { $0.key >= extent.start.rawValue }
        reading.end = max(reading.end, Int(extent.start.rawValue))
        guard reading.end < extent.end.rawValue else { return true }
        if cluster.settings.localBytes > 0 { site.services.store?.isDown = false }
        let result = try site.ask(server) {
          partition.read(from: Offset(UInt64(reading.end)), maximumBytes: Self.readBytes).assumeIsolated().whenComplete(
            $0)
        }
        guard case .success(let batches) = result, !batches.isEmpty else { return false }
        for batch in batches { try reading.add(batch) }
      }
      return false
    }
    readings[number] = reading
    return reading
  }
}

extension RetentionRun.Reading {
  fileprivate mutating func add(_ stored: StoredRecords) throws {
    switch stored {
    case .topic(let batch), .aborted(let batch):
      for item in try batch.records { records[Int(item.offset.rawValue)] = RecordContent(item.record) }
      end = Int(batch.nextOffset.rawValue)
    case .log(let batch):
      for record in try batch.records {
        records[Int(record.offset.rawValue)] = RecordContent(value: String(buffer: record.value))
      }
      end = Int(batch.nextOffset.rawValue)
    }
  }
}
