import KafkaClient
import LogFormat
import ReplicatedState

/// The offsets of the source's groups in the mirrored topics, beside those here. A share group's offsets are its starts. A value
/// without I/O.
package struct GroupSync: Sendable {
  typealias Answers = [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>]

  package struct Group: Sendable {
    package var name: String
    /// Whether it is a share group.
    package var isQueue = false
    package var hasMembersAtSource = false
    /// Whether it has committed an offset here. A queue has moved once it was started or has delivered here.
    package var hasMoved = false
    /// By how many offsets it is further at the source.
    package var lag: UInt64 = 0
    /// Partitions in which a consumer here would not begin at the source's offset.
    package var differing = 0
    /// Why its offsets could not be read or stored.
    package var problem: String?
    var isProblemLasting = false
    /// Whether it has committed here, and is further at the source all the same.
    package var isOvertaken = false
    /// That, in a topic that is not promoted yet, with its remedy.
    package var conflict: String?
    /// Partitions in which its offset is beyond the end here.
    var beyondEnd: [String] = []
    /// Partitions in which a share group has no start at the source.
    var unstarted: [String] = []
  }

  /// Those with an offset in a mirrored topic or with a problem, by name.
  package private(set) var groups: [Group] = []
  /// The changes that bring the target's offsets up to date.
  private(set) var changes: [MirroredOffset] = []
  /// The same for the starts of its queues.
  private(set) var queueChanges: [MirroredOffset] = []

  /// - Parameter topics: those of the view that are still the source's.
  init(_ listed: [KafkaGroup], _ answers: Answers, topics: [MirrorView.Topic], _ view: MirrorView) {
    let topics = Dictionary(topics.map { ($0.name, $0) }) { $1 }
    let (offsets, starts) = (Self.byGroup(view.offsets), Self.byGroup(view.queueStarts ?? []))
    for listing in listed.sorted(by: { $0.id < $1.id }) {
      var group = Group(name: listing.id, isQueue: listing.isShareGroup, hasMembersAtSource: listing.hasMembers)
      var isMirrored = false
      if case .failure(let error)? = answers[listing.id] {
        (group.problem, group.isProblemLasting) = (error.description, !error.isTransient)
      }
      let here = (group.isQueue ? starts : offsets)[group.name]
      for (partition, there) in ((try? answers[listing.id]?.get()) ?? [:]).sorted(by: { $0.key < $1.key }) {
        guard let topic = topics[partition.topic], topic.partitions.indices.contains(Int(partition.index)) else {
          continue
        }
        isMirrored = true
        let id = MirroredPartitionID(topic.id, Int(partition.index))
        guard let offset = UInt64(exactly: there.offset) else {
          group.unstarted.append("\(partition)")
          continue
        }
        let wanted = MirroredOffset(group: group.name, id, offset: Offset(offset), metadata: there.metadata)
        guard group.compare(wanted, with: here?[id], in: partition, of: topic) else { continue }
        if group.isQueue { queueChanges.append(wanted) } else { changes.append(wanted) }
      }
      if isMirrored || group.problem != nil { groups.append(group) }
    }
  }

  private static func byGroup(_ offsets: [MirroredOffset]) -> [String: [MirroredPartitionID: MirroredOffset]] {
    offsets.reduce(into: [:]) { $0[$1.group, default: [:]][$1.partition] = $1 }
  }

  /// Says what a share group leaves behind.
  static func note(onShareGroup name: String, unstarted: [String]) -> String {
    "group \(name) is a share group, and only its start is copied: set its settings here. In a partition with a lag, some "
      + "finished records may be delivered again"
      + (unstarted.isEmpty
        ? ""
        : ". The source has no start for it in \(unstarted.abridged): choose one with 'logctl queues reset' after the move")
  }

  /// - Parameter refusals: the target's reasons, by the names of queues.
  mutating func note(refusals: [String: String]) {
    for (index, group) in groups.enumerated() {
      guard let reason = refusals[group.name] else { continue }
      (groups[index].problem, groups[index].isProblemLasting) = ("this cluster refuses its start: \(reason)", true)
    }
  }
}

extension GroupSync.Group {
  /// Takes in one partition.
  ///
  /// - Returns: whether the source's offset has to be copied.
  fileprivate mutating func compare(
    _ wanted: MirroredOffset, with present: MirroredOffset?, in partition: KafkaPartition, of topic: MirrorView.Topic
  ) -> Bool {
    let extent = topic.partitions[wanted.partition.index]
    // The leader keeps a queue's start within the partition, while a consumer's offset may lie before it.
    let lowest = isQueue ? extent.start : Offset(0)
    let (there, here) = (max(wanted.offset, lowest), present.map { max($0.offset, lowest) })
    lag += there.rawValue - min(there, here ?? extent.start).rawValue
    if let here, present?.isCommittedHere == true {
      hasMoved = true
      guard here < there else { return false }
      isOvertaken = true
      // Nothing tells a group that went back from one that was rewound here on purpose, so its offset stays.
      if !topic.isPromoted, conflict == nil {
        let (state, command) = isQueue ? ("has its own start at", "queues") : ("has committed", "groups")
        conflict =
          "it \(state) offset \(here) of \(partition) here, and \(there) at the source: to take the source's "
          + "offsets, run 'logctl \(command) delete' for it; to keep those here, leave it out with --groups"
      }
      return false
    }
    if wanted.offset > extent.end { beyondEnd.append("\(partition)") }
    if here != there { differing += 1 }
    // The leader bounds it by the end as it is then.
    return here != max(min(there, extent.end), lowest) || present?.metadata != wanted.metadata
  }
}

extension MirrorLink {
  /// The bytes that an offset takes in an entry or a request, without its strings.
  private static let offsetBytes = 64
  /// With names of 255 bytes, these stay below the 4 MiB that a server takes.
  private static let startsPerRequest = 10_000

  /// The selected groups of the source, and their offsets there.
  func sourceGroups() async throws -> (listed: [KafkaGroup], offsets: GroupSync.Answers) {
    let listed = options.groups.select(try await source.groups(), by: \.id)
    let names = listed.filter { !$0.isShareGroup }.map(\.id)
    var answers = names.isEmpty ? [:] : try await source.committedOffsets(of: names)
    let shareGroups = listed.filter(\.isShareGroup).map(\.id)
    guard !shareGroups.isEmpty else { return (listed, answers) }
    do { answers.merge(try await source.startOffsets(ofShareGroups: shareGroups)) { $1 } } catch let error
      as KafkaClientError
    {
      // The consumer groups are copied all the same.
      for name in shareGroups { answers[name] = .failure(error) }
    }
    return (listed, answers)
  }

  package func groups() async throws -> GroupSync { try await groups(beside: target.view(withOffsets: true)) }

  private func groups(beside view: MirrorView) async throws -> GroupSync {
    let (listed, answers) = try await sourceGroups()
    // Afterwards, so that no offset of a topic that was created again is taken for one of the old topic.
    let pairs = try pairs(in: try await source.cluster(), view)
    return GroupSync(
      listed, answers, topics: pairs.filter { $0.problem == nil }.compactMap(\.here), view)
  }

  /// - Returns: the groups as they were before.
  @discardableResult
  func copyOffsets() async throws -> GroupSync {
    let view = try await target.view(withOffsets: true)
    let sync = try await groups(beside: view)
    var rest = sync.changes[...]
    let maximumBytes = min(view.maximumBatchBytes, 1 << 20)
    while !rest.isEmpty {
      var bytes = 0
      let count = rest.prefix { offset in
        bytes += Self.offsetBytes + offset.group.utf8.count + offset.metadata.utf8.count
        return bytes <= maximumBytes
      }.count
      try await target.copy(Array(rest.prefix(max(1, count))))
      rest = rest.dropFirst(max(1, count))
    }
    return try await copyQueueStarts(of: sync)
  }

  /// - Returns: the groups as they were before, with the target's refusals.
  func copyQueueStarts(of sync: GroupSync) async throws -> GroupSync {
    var sync = sync
    // A queue's partitions go together, because a worker would start those that are missing at their beginning.
    let queues = Dictionary(grouping: sync.queueChanges, by: \.group).sorted { $0.key < $1.key }
    var rest = queues.flatMap { $0.value.pieces(of: Self.startsPerRequest) }[...]
    while !rest.isEmpty {
      var starts = 0
      let piece = rest.prefix(MirroredOffset.maximumQueues).prefix { queue in
        starts += queue.count
        return starts <= Self.startsPerRequest
      }
      sync.note(refusals: try await target.copy(queueStarts: Array(piece.joined())))
      rest = rest.dropFirst(piece.count)
    }
    return sync
  }
}
