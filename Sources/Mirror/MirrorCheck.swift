import CommitLog
import KafkaClient
import KafkaProtocol
import NIOCore

/// What a mirror would copy, and what would not fit. Making it changes nothing on either side.
package struct MirrorCheck: Sendable {
  package struct Topic: Sendable {
    package var name: String
    package var partitions: Int
    /// On one broker's disk; nil: the source does not tell.
    package var bytes: Int64?
    /// What keeps it from being copied.
    package var problems: [String] = []
    /// What somebody should know.
    package var notes: [String] = []
  }

  package var topics: [Topic] = []
  /// That have offsets in these topics.
  package var groups = 0
  package var offsets = 0
  var groupProblems: [String] = []
  /// Of the topics that have a copy here already, by the share of their offsets.
  var copiedBytes: Int64 = 0

  package var partitions: Int { topics.reduce(0) { $0 + $1.partitions } }

  /// On each member. Merges keep a disk within one and a half times its records.
  package var neededBytes: UInt64 { UInt64(clamping: topics.reduce(-copiedBytes) { $0 + ($1.bytes ?? 0) }) / 2 * 3 }

  package func problems(withFreeBytes free: UInt64) -> [String] {
    var problems = topics.flatMap { topic in topic.problems.map { "\(topic.name): \($0)" } } + groupProblems
    if partitions > TopicTable.maximumPartitions {
      problems.append("a cluster has at most \(TopicTable.maximumPartitions) partitions: leave topics out")
    }
    if neededBytes > free {
      problems.append("the disks are too small: enlarge them, leave topics out, or lower the retention at the source")
    }
    return problems
  }
}

extension MirrorLink {
  /// Kafka's default limit on a batch is 12 bytes above a mebibyte, and its clients stay below.
  private static let batchSlack = 1024
  /// A copier that is stopped for longer than `delete.retention.ms` may have to begin again.
  private static let shortTombstoneMilliseconds: Int64 = 3_600_000
  /// Of each partition, for the format of its oldest batch.
  private static let sampleBytes = 128

  package func check() async throws -> MirrorCheck {
    let (cluster, view) = (try await source.cluster(), try await target.view(withOffsets: false))
    let pairs = try TopicPair.all(in: cluster, view, options).filter { $0.there != nil && $0.here?.isPromoted != true }
    let partitions = pairs.flatMap { pair in
      (pair.there?.leaders ?? []).indices.map { KafkaPartition(pair.name, Int32($0)) }
    }
    let sizes = (try? await source.sizes(of: partitions)) ?? [:]
    let unreadable = try await sample(pairs, partitions, maximumBatchBytes: view.maximumBatchBytes)
    var check = MirrorCheck()
    for (pair, declaration) in zip(pairs, try await declarations(of: pairs, in: cluster)) {
      let count = pair.there?.leaders.count ?? 0
      let known = (0..<count).compactMap { sizes[KafkaPartition(pair.name, Int32($0))] }
      var topic = MirrorCheck.Topic(
        name: pair.name, partitions: count, bytes: known.count == count ? known.reduce(0, +) : nil)
      topic.problems = [pair.problem, unreadable[pair.name]].compactMap(\.self)
      do {
        let declaration = try declaration.get()
        topic.notes = Self.notes(on: declaration, maximumBatchBytes: view.maximumBatchBytes)
        if pair.problem == nil { try await target.declare(declaration, validatesOnly: true) }
      } catch  where error is KafkaClientError || error is MirrorRefusal { topic.problems.append("\(error)") }
      check.topics.append(topic)
    }
    // Roughly, so that a check in the middle of a move does not ask for the space again.
    for partition in try await status().partitions where partition.end.rawValue > 0 && !partition.isPromoted {
      let share = Double(partition.end.rawValue) / Double(partition.end.rawValue + partition.lag)
      check.copiedBytes += Int64(Double(sizes[partition.name] ?? 0) * share)
    }
    try await checkGroups(of: Set(pairs.map(\.name)), &check)
    return check
  }

  private func checkGroups(of topics: Set<String>, _ check: inout MirrorCheck) async throws {
    for (name, answer) in try await sourceGroups().offsets.sorted(by: { $0.key < $1.key }) {
      switch answer {
      case .failure(let error): if !error.isTransient { check.groupProblems.append("group \(name): \(error)") }
      case .success(let offsets):
        let count = offsets.keys.count { topics.contains($0.topic) }
        if count > 0 { check.groups += 1 }
        check.offsets += count
      }
    }
  }

  /// Reads the oldest batch of each partition.
  ///
  /// - Returns: the first problem of each topic.
  private func sample(
    _ pairs: [TopicPair], _ partitions: [KafkaPartition], maximumBatchBytes: Int
  ) async throws -> [String: String] {
    let starts = partitions.isEmpty ? [:] : try await source.offsets(.start, of: partitions)
    var (problems, positions) = ([String: String](), [Int32: [KafkaPosition]]())
    func note(_ problem: String?, of partition: KafkaPartition) {
      problems[partition.topic] = problems[partition.topic] ?? problem.map { "partition \(partition.index): \($0)" }
    }
    for there in pairs.compactMap(\.there) {
      for (index, leader) in there.leaders.enumerated() {
        let partition = KafkaPartition(there.name, Int32(index))
        switch (leader, starts[partition]) {
        case (let leader?, .success(let start)?):
          positions[leader, default: []].append(KafkaPosition(partition, topicID: there.id, offset: start))
        case (_, .failure(let error)?): note(error.description, of: partition)
        default: note("it has no leader at the source", of: partition)
        }
      }
    }
    for (broker, positions) in positions {
      let answers = try await source.fetch(
        positions, from: broker, maximumBytes: positions.count * Self.sampleBytes,
        maximumPartitionBytes: Self.sampleBytes,
        wait: .zero)
      for position in positions {
        switch answers[position.partition] {
        case .failure(let error)? where error.code != .offsetOutOfRange: note(error.description, of: position.partition)
        case .success(let fetched)?:
          let start = Offset(UInt64(clamping: position.offset))
          note(
            FetchTranslation(fetched, from: start, budget: 1, maximumBatchBytes: maximumBatchBytes).problem,
            of: position.partition)
        default: break
        }
      }
    }
    return problems
  }

  static func notes(on topic: TopicDeclaration, maximumBatchBytes: Int) -> [String] {
    var notes: [String] = []
    if let limit = topic.settings[TopicConfig.Name.largestBatch].flatMap({ Int($0) }),
      limit > maximumBatchBytes + batchSlack
    {
      notes.append(
        "max.message.bytes is \(limit): a batch above \(maximumBatchBytes) bytes stalls its partition until the servers' "
          + "--max-batch-bytes is raised")
    }
    if topic.settings[TopicConfig.Name.cleanup]?.contains("compact") == true,
      let lifetime = topic.settings[TopicConfig.Name.tombstone].flatMap({ Int64($0) }),
      lifetime < shortTombstoneMilliseconds
    {
      notes.append(
        "delete.retention.ms is \(lifetime): a partition halts if its copy is behind for longer, so raise it at the source"
      )
    }
    if !topic.omitted.isEmpty {
      notes.append("these settings are not copied: \(topic.omitted.joined(separator: ", "))")
    }
    return notes
  }
}
