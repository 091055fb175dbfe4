import KafkaProtocol

/// Reads a member's partitions and commits its offsets, for both group protocols.
final class GroupReader {
  let fetcher: PartitionFetcher
  private let client: KafkaClient
  private let context: ClientContext
  private let group: String
  private let instance: String?
  private var committed: [PartitionKey: Int64] = [:]

  init(group: String, instance: String?, _ client: KafkaClient) {
    (self.group, self.instance, self.client, context) = (group, instance, client, client.context)
    fetcher = PartitionFetcher(client)
  }

  /// Those whose position is not committed.
  var moved: [PartitionKey] { fetcher.partitions.filter { fetcher.positions[$0] != committed[$0] } }

  /// Reads these partitions from now on, new ones from the group's offsets.
  func take(_ partitions: [PartitionKey], then next: @escaping () -> Void) {
    keep(partitions)
    let added = partitions.filter { !fetcher.partitions.contains($0) }
    guard !added.isEmpty else { return next() }
    client.fetchOffsets(of: group, in: added) { [self] offsets in
      for key in added { committed[key] = offsets[key] }
      fetcher.assign(partitions, positions: fetcher.positions.merging(offsets) { $1 })
      next()
    }
  }

  /// Stops reading all others.
  func keep(_ partitions: [PartitionKey]) {
    fetcher.assign(
      fetcher.partitions.filter(partitions.contains),
      positions: fetcher.positions.filter { partitions.contains($0.key) })
  }

  /// One attempt.
  func commit(_ partitions: [PartitionKey], as member: String, generation: Int32, then next: @escaping () -> Void) {
    guard !partitions.isEmpty else { return next() }
    var request = OffsetCommitRequest.with { ($0.group, $0.member, $0.instance) = (group, member, instance) }
    var sent: [PartitionKey: (number: Int, offset: Int64)] = [:]
    request.generation = generation
    request.topics = partitions.listing { key in
      let offset = fetcher.positions[key] ?? 0
      let number = context.groups.makeCommit(
        .init(group: group, partition: key), offset: offset, by: instance ?? member, generation: generation)
      sent[key] = (number, offset)
      client.note("commits offset \(offset) of \(key) as commit \(number)")
      return .with { ($0.index, $0.offset, $0.metadata) = (key.index, offset, "\(number)") }
    }
    client.send(request, to: .coordinator) { [self] response in
      for topic in response?.topics ?? [] {
        for outcome in topic.partitions where !outcome.error.isTransient {
          let key = PartitionKey(topic: topic.name, index: outcome.index)
          guard let (number, offset) = sent[key] else { continue }
          if outcome.error == .none {
            context.world.cover("a member commits offsets")
            context.groups.acknowledged(number)
            committed[key] = offset
          } else {
            context.world.cover("a commit of offsets is refused")
            context.groups.refused(number)
          }
        }
      }
      next()
    }
  }
}
