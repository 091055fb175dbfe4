import KafkaClient
import LogFormat
import ReplicatedState

/// The offsets of the source's groups in the mirrored topics, beside those here. A value without I/O.
package struct GroupSync: Sendable {
  typealias Answers = [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>]

  package struct Group: Sendable {
    package var name: String
    package var hasMembersAtSource = false
    /// Whether it has committed an offset here.
    package var hasMoved = false
    /// By how many offsets it is further at the source.
    package var lag: UInt64 = 0
    /// Partitions in which a consumer here would not begin at the source's offset.
    package var differing = 0
    /// Why its offsets could not be read.
    package var problem: String?
    var isProblemLasting = false
    /// Whether it has committed here, and is further at the source all the same.
    package var isOvertaken = false
    /// That, in a topic that is not promoted yet, with its remedy.
    package var conflict: String?
    /// Partitions in which its offset is beyond the end here.
    var beyondEnd: [String] = []
  }

  /// Those with an offset in a mirrored topic or with a problem, by name.
  package private(set) var groups: [Group] = []
  /// The changes that bring the target's offsets up to date.
  private(set) var changes: [MirroredOffset] = []
  /// Why the share groups that have members keep the topics from moving.
  private(set) var shareGroupProblems: [String] = []

  init(
    _ listed: [KafkaGroup], _ answers: Answers,
    topics: [MirrorView.Topic], stored: [MirroredOffset]
  ) {
    let topics = Dictionary(topics.map { ($0.name, $0) }) { $1 }
    var here: [String: [MirroredPartitionID: MirroredOffset]] = [:]
    for offset in stored { here[offset.group, default: [:]][offset.partition] = offset }
    for listing in listed.sorted(by: { $0.id < $1.id }) {
      if let problem = Self.problem(ofShareGroup: listing) { shareGroupProblems.append(problem) }
      var (group, isMirrored) = (Group(name: listing.id, hasMembersAtSource: listing.hasMembers), false)
      if case .failure(let error)? = answers[listing.id] {
        (group.problem, group.isProblemLasting) = (error.description, !error.isTransient)
      }
      for (partition, there) in ((try? answers[listing.id]?.get()) ?? [:]).sorted(by: { $0.key < $1.key }) {
        guard let topic = topics[partition.topic], topic.partitions.indices.contains(Int(partition.index)),
          let offset = UInt64(exactly: there.offset)
        else { continue }
        isMirrored = true
        let id = MirroredPartitionID(topic.id, Int(partition.index))
        let present = here[group.name]?[id]
        if let present, present.isCommittedHere {
          group.hasMoved = true
          guard present.offset.rawValue < offset else { continue }
          (group.isOvertaken, group.lag) = (true, group.lag + offset - present.offset.rawValue)
          // Nothing tells a group that went back from one that was rewound here on purpose, so its offset stays.
          if !topic.isPromoted, group.conflict == nil {
            group.conflict =
              "it has committed offset \(present.offset) of \(partition) here, and \(offset) at the source: to take the source's "
              + "offsets, run 'logctl groups delete' for it; to keep those here, leave it out with --groups"
          }
          continue
        }
        if Offset(offset) > topic.partitions[id.index].end { group.beyondEnd.append("\(partition)") }
        if present?.offset != Offset(offset) { group.differing += 1 }
        group.lag += offset - min(offset, (present?.offset ?? topic.partitions[id.index].start).rawValue)
        // The leader bounds it by the end as it is then.
        if present?.offset != min(Offset(offset), topic.partitions[id.index].end) || present?.metadata != there.metadata
        {
          changes.append(MirroredOffset(group: group.name, id, offset: Offset(offset), metadata: there.metadata))
        }
      }
      if isMirrored || group.problem != nil { groups.append(group) }
    }
  }

  static func problem(ofShareGroup group: KafkaGroup) -> String? {
    guard group.isShareGroup, group.hasMembers else { return nil }
    return
      "group \(group.id) is a share group with members, and those cannot move: stop it, or leave it out with --groups if it "
      + "reads other topics"
  }
}

extension MirrorLink {
  /// The bytes that an offset takes in an entry or a request, without its strings.
  private static let offsetBytes = 64

  /// The selected groups of the source, and their offsets there.
  func sourceGroups() async throws -> (listed: [KafkaGroup], offsets: GroupSync.Answers) {
    let listed = options.groups.select(try await source.groups(), by: \.id)
    let names = listed.filter { !$0.isShareGroup }.map(\.id)
    return (listed, names.isEmpty ? [:] : try await source.committedOffsets(of: names))
  }

  package func groups() async throws -> GroupSync { try await groups(beside: target.view(withOffsets: true)) }

  private func groups(beside view: MirrorView) async throws -> GroupSync {
    let (listed, answers) = try await sourceGroups()
    // Afterwards, so that no offset of a topic that was created again is taken for one of the old topic.
    let pairs = try pairs(in: try await source.cluster(), view)
    return GroupSync(
      listed, answers, topics: pairs.filter { $0.problem == nil }.compactMap(\.here), stored: view.offsets)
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
    return sync
  }
}
