import KafkaClient
import KafkaProtocol
import LogFormat
import ReplicatedState

/// A report on the data that a mirror would copy, and on any that would not fit. Making it changes nothing on either
/// side.
package struct MirrorCheck: Sendable {
  package struct Topic: Sendable {
    package var name: String
    package var partitions: Int
    /// On one broker's disk; nil: the source does not tell.
    package var bytes: Int64?
    /// The problems that keep it from being copied.
    package var problems: [String] = []
    /// Remarks that the user should read.
    package var notes: [String] = []
  }

  package var topics: [Topic] = []
  /// That have offsets in these topics.
  package var groups = 0
  package var offsets = 0
  var groupProblems: [String] = []
  package var groupNotes: [String] = []
  package var readBytes = 0
  /// The number of partitions that were not read to their end.
  package var unreadPartitions = 0
  /// The bytes that the target has already, estimated from the share of each partition's offsets that is copied.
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

  /// - Parameter readBytes: about how much of the records is read, in equal parts from the start of each partition.
  package func check(readBytes: Int) async throws -> MirrorCheck {
    let (cluster, view) = (try await source.cluster(), try await target.view(withOffsets: false))
    let pairs = try pairs(in: cluster, view).filter { $0.there != nil && $0.here?.isPromoted != true }
    let partitions = pairs.flatMap { pair in
      (pair.there?.leaders ?? []).indices.map { KafkaPartition(pair.name, Int32($0)) }
    }
    let sizes = (try? await source.sizes(of: partitions)) ?? [:]
    let declared = zip(pairs, try await declarations(of: pairs, in: cluster))
    var topicLimits: [String: Int] = [:]
    for (pair, declaration) in declared {
      topicLimits[pair.name] = (try? declaration.get())?.settings[TopicConfig.Name.largestBatch].flatMap { Int($0) }
    }
    let scan = try await scan(pairs.compactMap(\.there), bytes: readBytes, view, topicLimits: topicLimits)
    var check = MirrorCheck()
    (check.readBytes, check.unreadPartitions) = (scan.bytes, scan.unfinished)
    for (pair, declaration) in declared {
      let count = pair.there?.leaders.count ?? 0
      let known = (0..<count).compactMap { sizes[KafkaPartition(pair.name, Int32($0))] }
      var topic = MirrorCheck.Topic(
        name: pair.name, partitions: count, bytes: known.count == count ? known.reduce(0, +) : nil)
      let misreading = await options.inspector?.problem(of: pair.name, isNew: pair.here == nil)
      topic.problems = [pair.problem, scan.problems[pair.name], scan.largeRecords[pair.name], misreading].compactMap(
        \.self)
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
    try await checkGroups(of: partitions, view, &check)
    return check
  }

  private func checkGroups(of partitions: [KafkaPartition], _ view: MirrorView, _ check: inout MirrorCheck) async throws
  {
    let (listed, answers) = try await sourceGroups()
    // Afterwards, so that no group that keeps up seems to be beyond them.
    let ends = partitions.isEmpty ? [:] : try await source.offsets(.end, of: partitions)
    let copied = Set(partitions.map(\.topic) + view.topics.map(\.name))
    let shareGroups = Set(listed.filter(\.isShareGroup).map(\.id))
    for (name, answer) in answers.sorted(by: { $0.key < $1.key }) {
      switch answer {
      case .failure(let error): if !error.isTransient { check.groupProblems.append("group \(name): \(error)") }
      case .success(let offsets):
        let count = offsets.keys.count { ends[$0] != nil }
        guard count > 0 else { continue }
        (check.groups, check.offsets) = (check.groups + 1, check.offsets + count)
        if shareGroups.contains(name) {
          let unstarted = offsets.filter { ends[$0] != nil && $1.offset < 0 }.keys.sorted().map { "\($0)" }
          check.groupNotes.append(GroupSync.note(onShareGroup: name, unstarted: unstarted))
        }
        let others = Set(offsets.keys.map(\.topic)).subtracting(copied).sorted()
        if !others.isEmpty {
          check.groupNotes.append(
            "group \(name) also reads \(others.abridged), which this mirror does not copy: add them to --topics, or it cannot move "
              + "as a whole")
        }
        let beyond = offsets.filter { $1.offset > (try? ends[$0]?.get()) ?? .max }.keys.sorted().map { "\($0)" }
        if !beyond.isEmpty {
          check.groupNotes.append(
            "group \(name) stands beyond the end of \(beyond.abridged): here it goes on at the end, whatever its auto.offset.reset"
          )
        }
      }
    }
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
