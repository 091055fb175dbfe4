package import KafkaClient
package import LogFormat
package import ReplicatedState

/// How far each partition of a mirror is, by what both clusters say.
package struct MirrorStatus: Sendable {
  package struct Partition: Sendable {
    package var name: KafkaPartition
    /// nil: the topic is not here yet.
    package var topic: TopicID?
    package var isPromoted = false
    /// Behind the last copied record.
    package var end = Offset(0)
    /// nil: the source has not told.
    package var sourceEnd: Offset?
    /// Offsets that the source has and this cluster lacks. After a promotion, they are never copied.
    package var lag: UInt64 = 0
    package var hasOpenTransaction = false
    package var problem: String?
    /// Whether the problem waits for a person.
    package var isHalted = false
  }

  package var partitions: [Partition] = []
  /// The source's topics that are not selected.
  var otherTopics: [String] = []
  /// Those that were promoted and then deleted here.
  package var deletedTopics: [String] = []

  /// Whether the source has told where each partition ends that is still copied.
  var isLagKnown: Bool { partitions.allSatisfy { $0.isPromoted || $0.sourceEnd != nil } }

  package var report: MirrorReport {
    var report = MirrorReport()
    for partition in partitions {
      if partition.isPromoted {
        report.lateOffsets += partition.lag
        continue
      }
      report.lag += partition.lag
      guard let problem = partition.problem else { continue }
      report.stalledPartitions += 1
      report.problem = report.problem ?? "\(partition.name): \(problem)"
    }
    return report
  }

  /// A broker that is away may stop thousands of partitions, each with a text of its own.
  private static let maximumLines = 10

  /// One line for each problem, those that wait for a person first, and for each partition that was written after its promotion.
  package var problems: [String] {
    let stalled = partitions.filter { !$0.isPromoted && $0.problem != nil }
    let stalls = Dictionary(grouping: stalled, by: \.problem).values
      .sorted { ($0[0].isHalted ? 0 : 1, $0[0].name) < ($1[0].isHalted ? 0 : 1, $1[0].name) }
      .map { "\($0[0].name)\($0.count == 1 ? "" : " and \($0.count - 1) more"): \($0[0].problem ?? "")" }
    let late = partitions.filter { $0.isPromoted && $0.lag > 0 }.map {
      "\($0.name): offsets \($0.end) to \(($0.sourceEnd ?? $0.end).rawValue - 1) were written at the source after the "
        + "promotion, and are not here: move the producer that was forgotten, and send them again"
    }
    let (lines, shown) = (late + stalls, Self.maximumLines)
    return lines.prefix(shown) + (lines.count > shown ? ["and \(lines.count - shown) more problems"] : [])
  }

  /// Adds what only a copier knows.
  mutating func add(_ ofPartitions: [KafkaPartition: String], ofTopics: [String: String]) {
    for (index, partition) in partitions.enumerated() where !partition.isHalted {
      partitions[index].problem = ofTopics[partition.name.topic] ?? ofPartitions[partition.name] ?? partition.problem
      partitions[index].isHalted = ofTopics[partition.name.topic] != nil
    }
  }
}

extension MirrorLink {
  package func status() async throws -> MirrorStatus {
    let view = try await target.view(withOffsets: false)
    let cluster = try await source.cluster()
    let pairs = try pairs(in: cluster, view)
    var (status, epochs) = (MirrorStatus(), [KafkaPartition: MirrorView.Partition]())
    let (selected, deleted) = (Set(pairs.map(\.name)), progress.deletedTopics(seeing: view))
    status.deletedTopics = deleted.sorted()
    status.otherTopics = cluster.topics.filter {
      !$0.isInternal && !selected.contains($0.name) && !deleted.contains($0.name)
    }.map(\.name)
    for pair in pairs {
      let count = max(pair.here?.partitions.count ?? 0, pair.problem == nil ? pair.there?.leaders.count ?? 0 : 0)
      for index in 0..<count {
        var partition = MirrorStatus.Partition(name: KafkaPartition(pair.name, Int32(index)))
        let copied = pair.here?.partitions.dropFirst(index).first
        (partition.topic, partition.end) = (copied == nil ? nil : pair.here?.id, copied?.end ?? Offset(0))
        partition.isPromoted = pair.here?.isPromoted ?? false
        partition.problem = pair.problem ?? copied?.progress.halt?.description
        partition.isHalted = partition.problem != nil
        if let copied, copied.progress.epoch >= 0, !partition.isHalted, !partition.isPromoted {
          epochs[partition.name] = copied
        }
        status.partitions.append(partition)
      }
    }
    let missing = Set(pairs.filter { $0.problem != nil }.map(\.name))
    try await askSource(for: &status, leavingOut: missing, epochs)
    return status
  }

  private func askSource(
    for status: inout MirrorStatus, leavingOut missing: Set<String>, _ copied: [KafkaPartition: MirrorView.Partition]
  ) async throws {
    let names = status.partitions.map(\.name).filter { !missing.contains($0.topic) }
    guard !names.isEmpty else { return }
    let starts = try await source.offsets(.start, of: names)
    // In this order, a transaction that is open throughout shows.
    let stableEnds = try await source.offsets(.stableEnd, of: names)
    let ends = try await source.offsets(.end, of: names)
    let epochEnds = copied.isEmpty ? [:] : try await source.epochEnds(copied.mapValues(\.progress.epoch))
    for (index, var partition) in status.partitions.enumerated() {
      defer { status.partitions[index] = partition }
      do throws(KafkaClientError) {
        guard let start = try starts[partition.name]?.get(), let stableEnd = try stableEnds[partition.name]?.get(),
          let end = try ends[partition.name]?.get()
        else { continue }
        let (first, last) = (max(partition.end.rawValue, UInt64(clamping: start)), UInt64(clamping: end))
        (partition.sourceEnd, partition.lag) = (Offset(last), last - min(last, first))
        partition.hasOpenTransaction = stableEnd < end
        // Behind the source's start, the copy only has to skip.
        if first == partition.end.rawValue, let answer = try epochEnds[partition.name]?.get(),
          copied[partition.name]?.isCut(by: answer) == true
        {
          (partition.problem, partition.isHalted) = (MirrorHalt.truncated.description, true)
        }
      } catch { partition.problem = partition.problem ?? error.description }
    }
  }
}

extension Collection<String> {
  /// For a line of output: the first few, and how many more there are.
  package var abridged: String {
    let shown = 10
    return prefix(shown).joined(separator: ", ") + (count > shown ? " and \(count - shown) more" : "")
  }
}
