import GroupProtocols
import LogFormat
import ReplicaInterface
import ReplicatedState

/// Where the members of groups began to read the partitions in which they have not committed yet. Only the leader's memory has it.
///
/// A consumer does not tell its `auto.offset.reset`, but asks for the earliest or the latest offset once it has a partition.
/// Assuming the earliest would report a lag for every idle consumer that began at the end.
struct GroupStarts: Sendable {
  struct Start: Sendable {
    /// Unless it is exact, this is the partition's end when the member was first seen, and the member began there or before.
    var offset: Offset
    var isExact: Bool
    var firstSeen: Timestamp
    /// Clients that cannot be told apart got both ends, so the bound may be far off.
    var isAmbiguous = false

    /// A bound says nothing until there are records after it.
    func position(in extent: LogExtent) -> Offset? { isExact || offset < extent.end && !isAmbiguous ? offset : nil }
  }

  /// The offsets that clients have lately been told. Their requests name no group, and come over other connections.
  struct Answers: Sendable {
    /// This bounds the memory to about 2 MiB. Further members only get a bound as their start.
    private static let maximumCount = 1 << 15

    private struct Key: Hashable {
      /// A hash, because clients choose the length of their IDs.
      var client: Int
      var partition: PartitionNumber

      init(_ client: GroupClient, _ partition: PartitionNumber) {
        self.client = [client.id, client.host].hashValue
        self.partition = partition
      }
    }

    /// The value is nil if the client got different offsets, as from a library that always asks for both ends.
    private var offsets: [Key: Offset?] = [:]

    subscript(client: GroupClient, partition: PartitionNumber) -> Offset?? { offsets[Key(client, partition)] }

    mutating func note(_ offset: Offset, of partition: PartitionNumber, for client: GroupClient) {
      let key = Key(client, partition)
      if let known = offsets[key] {
        if known != offset { offsets.updateValue(nil, forKey: key) }
      } else if offsets.count < Self.maximumCount {
        offsets[key] = offset
      }
    }
  }

  /// A consumer asks at once, or after a few retries. A later answer may be for another program on its host.
  static let askingTime = Duration.seconds(30)

  private var starts: [String: [PartitionNumber: Start]] = [:]

  subscript(group: String) -> [PartitionNumber: Start] { starts[group] ?? [:] }

  /// Keeps the starts of the partitions that these groups' members have, and forgets all others.
  mutating func observe(
    _ groups: [GroupDescription], committed: GroupTable, _ answers: Answers, topics: TopicTable, logExtent: LogExtent,
    at now: Timestamp
  ) {
    let before = exchange(&starts, with: [:])
    for group in groups {
      let offsets = committed.groups[group.name]?.offsets ?? [:]
      for (number, member) in group.readers(in: topics) where offsets[number]?.position == nil {
        guard let extent = topics.extent(of: number, log: logExtent) else { continue }
        var start =
          before[group.name]?[number] ?? Start(offset: extent.end, isExact: extent.start == extent.end, firstSeen: now)
        if now < start.firstSeen.advanced(by: Self.askingTime), !start.isExact, !start.isAmbiguous,
          let told = answers[GroupClient(id: member.client, host: member.host), number]
        {
          start.offset = told ?? start.offset
          start.isExact = told != nil
          start.isAmbiguous = told == nil
        }
        starts[group.name, default: [:]][number] = start
      }
    }
  }
}

extension GroupDescription {
  /// The member that has each partition. Empty during a rebalance, and for members that are not consumers.
  func readers(in topics: TopicTable) -> [PartitionNumber: Member] {
    guard protocolType == ConsumerProtocol.type else { return [:] }
    var readers: [PartitionNumber: Member] = [:]
    for member in members {
      for (topic, indices) in ConsumerProtocol.assignment(in: member.assignment) {
        for number in indices.compactMap({ topics.number(of: $0, in: topic) }) { readers[number] = member }
      }
    }
    return readers
  }
}
