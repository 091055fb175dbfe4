package import LogFormat

/// One mirror, as a copier needs to know it.
package struct MirrorView: Sendable {
  package struct Topic: Sendable {
    package var name: String
    package var id: TopicID
    package var source: MirrorSource
    package var isPromoted: Bool
    package var partitions: [Partition]
    /// `delete.retention.ms`, if the topic is compacted.
    package var tombstoneMilliseconds: UInt64?

    package init(
      name: String, id: TopicID, source: MirrorSource, isPromoted: Bool, partitions: [Partition],
      tombstoneMilliseconds: UInt64?
    ) {
      (self.name, self.id, self.source, self.isPromoted) = (name, id, source, isPromoted)
      (self.partitions, self.tombstoneMilliseconds) = (partitions, tombstoneMilliseconds)
    }
  }

  package struct Partition: Hashable, Sendable {
    package var start: Offset
    /// Behind the last copied record. It stays when the topic is promoted.
    package var end: Offset
    package var progress: MirroredPartition

    package init(start: Offset, end: Offset, progress: MirroredPartition) {
      (self.start, self.end, self.progress) = (start, end, progress)
    }
  }

  /// By name.
  package var topics: [Topic]
  package var offsets: [MirroredOffset]
  /// The size of the largest batch that an entry can hold.
  package var maximumBatchBytes: Int
  /// The limit for producers' records; nil: the servers do not tell.
  package var maximumRecordBytes: Int?
  /// The names of topics that were promoted and then deleted.
  package var deletedTopics: [String] = []
  /// The first unfinished offset of each queue, if offsets were asked for; nil: the cluster's version has no queues.
  package var queueStarts: [MirroredOffset]?

  package init(topics: [Topic], offsets: [MirroredOffset], maximumBatchBytes: Int) {
    (self.topics, self.offsets, self.maximumBatchBytes) = (topics, offsets, maximumBatchBytes)
  }

  /// Returns the starts of all queues in the mirror's topics.
  package func starts(of queues: QueueTable, _ table: TopicTable) -> [MirroredOffset] {
    var ids: [PartitionNumber: MirroredPartitionID] = [:]
    for topic in topics {
      guard let numbers = table.topic(topic.id)?.partitions else { continue }
      for (index, number) in zip(topic.partitions.indices, numbers) {
        ids[number] = MirroredPartitionID(topic.id, index)
      }
    }
    var starts: [MirroredOffset] = []
    for (name, queue) in queues.groups {
      for (number, progress) in queue.partitions {
        guard let id = ids[number] else { continue }
        var start = MirroredOffset(group: name.text, id, offset: progress.start, metadata: "")
        start.isCommittedHere = !progress.isCopied
        starts.append(start)
      }
    }
    return starts
  }

  /// - Parameter groups: nil leaves the offsets out.
  package init(of mirror: String, _ mirrors: MirrorTable, _ table: TopicTable, _ groups: GroupTable?, entryBytes: Int) {
    self.init(topics: [], offsets: [], maximumBatchBytes: entryBytes - MirrorPlanner.overheadBytes)
    var ids: [PartitionNumber: MirroredPartitionID] = [:]
    for (id, mirrored) in mirrors.topics where mirrored.source.mirror == mirror {
      guard let topic = table.topic(id) else { continue }
      let partitions = zip(topic.partitions, mirrored.partitions).compactMap { number, progress in
        table.partition(number).map {
          Partition(
            start: $0.startOffset, end: mirrored.isPromoted ? progress.promotedEnd : $0.nextOffset, progress: progress)
        }
      }
      let tombstones = topic.settings.tombstoneMilliseconds ?? TopicSettings.defaultTombstoneMilliseconds
      topics.append(
        Topic(
          name: topic.name.rawValue, id: id, source: mirrored.source, isPromoted: mirrored.isPromoted,
          partitions: partitions, tombstoneMilliseconds: topic.settings.needsKeys ? tombstones : nil))
      if groups != nil { for index in partitions.indices { ids[topic.partitions[index]] = .init(id, index) } }
    }
    topics.sort { $0.name < $1.name }
    deletedTopics = table.deletedTopics.filter { topic in
      mirrors.topics[topic.id].map { $0.isPromoted && $0.source.mirror == mirror } ?? false
    }.map(\.name.rawValue)
    for (name, group) in (groups ?? GroupTable()).groups {
      for (number, committed) in group.offsets {
        guard let id = ids[number] else { continue }
        var offset = MirroredOffset(
          group: name, id, offset: Offset(UInt64(clamping: committed.offset)), metadata: committed.metadata)
        offset.isCommittedHere = !committed.isCopied
        offsets.append(offset)
      }
    }
  }
}

/// How a copier is getting on. The leader keeps the last one in memory.
package struct MirrorReport: Hashable, Sendable {
  /// Offsets that the source has and this cluster lacks.
  package var lag: UInt64 = 0
  /// Partitions that are not being copied.
  package var stalledPartitions = 0
  /// The first reason, with its remedy.
  package var problem: String?
  /// Offsets that the source has given out in topics after they were promoted.
  package var lateOffsets: UInt64 = 0
  /// How long the source had not told where all partitions end; nil: it never has, or the report is of an earlier release.
  package var lagAge: Duration?
  /// nil: the copier or the leader is of an earlier release.
  package var scope: MirrorScope?

  package init() {}

  /// How long ago ``lag`` was true; nil: that is not known.
  ///
  /// - Parameter age: of the report.
  package func ageOfLag(reported age: Duration) -> Duration? {
    (lagAge ?? (scope == nil && problem == nil ? .zero : nil)).map { $0 + age }
  }
}

/// The options of a copier, so that other commands need not be given them again.
package struct MirrorScope: Hashable, Sendable {
  /// As in a ProgLogMirror.
  package static let maximumPatternBytes = 8192
  /// Their names take at most 250 kB of the leader's memory.
  package static let maximumDeletedTopics = 1000

  /// Regular expressions; nil: the topics that the mirror has, and all groups.
  package var topics: String?
  package var groups: String?
  package var copiesACLs: Bool
  /// As in ``MirrorView``. A copier also remembers those that were purged.
  package var deletedTopics: [String]

  /// Leaves out what exceeds the limits.
  package init(topics: String?, groups: String?, copiesACLs: Bool, deletedTopics: [String]) {
    func bounded(_ pattern: String?) -> String? {
      pattern.flatMap { 1...Self.maximumPatternBytes ~= $0.utf8.count ? $0 : nil }
    }
    (self.topics, self.groups, self.copiesACLs) = (bounded(topics), bounded(groups), copiesACLs)
    self.deletedTopics = deletedTopics.prefix(Self.maximumDeletedTopics).filter { (try? TopicName($0)) != nil }
  }
}
