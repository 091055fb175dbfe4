import KafkaProtocol

/// Adds partitions to `orders`, and deletes its oldest records.
final class PartitionAdministrator {
  private static let maximumPartitions = 4

  private let context: ClientContext
  private let client: KafkaClient
  /// Whether it acts more often, and deletes records up to the end, where a queue still has unfinished ones.
  private let isEager: Bool

  init(_ context: ClientContext, isEager: Bool = false) {
    (self.context, self.isEager) = (context, isEager)
    client = KafkaClient("partitions", context)
  }

  func start() {
    context.pause { [self] in
      guard !context.isFinishing else { return client.close() }
      let partitions = context.records.partitions.filter { $0.belongs(to: .orders) }
      switch context.random(in: 0...(isEager ? 3 : 5)) {
      case 0 where partitions.count < Self.maximumPartitions: grow(to: Int32(partitions.count + 1))
      case 1: deleteRecords(of: context.pick(partitions))
      default: start()
      }
    }
  }

  private func grow(to count: Int32) {
    let topic = WorkloadTopic.orders.rawValue
    let request = CreatePartitionsRequest.with { $0.topics = [.with { ($0.name, $0.partitions) = (topic, count) }] }
    context.isAddingPartition = true
    client.retry(request, to: .anyNode) { [self] _, error, isRetry in
      guard error == .none || error == .invalidPartitions && isRetry else {
        client.unexpected(error, from: .createPartitions)
        return start()
      }
      client.describeExisting(topic) { [self] result in
        context.reporter.require(
          result.partitions.count == count, "acknowledged topics exist",
          "\(topic) has \(result.partitions.count) partitions, not \(count)")
        context.world.cover("a topic gains a partition")
        context.records.add(PartitionKey(.orders, count - 1))
        context.isAddingPartition = false
        start()
      }
    }
  }

  private func deleteRecords(of partition: PartitionKey) {
    // Usually half at most: the audit should have records left to compare.
    let offset = Int64(context.random(in: 0...Int(context.records.knownEnd(of: partition)) / (isEager ? 1 : 2)))
    context.records.deletionRequested(in: partition, before: offset)
    var request = DeleteRecordsRequest()
    request.topics = partition.listing(.with { ($0.index, $0.offset) = (partition.index, offset) })
    client.retry(request, to: .anyNode) { [self] _, error, _ in
      if error == .none {
        if offset > 0 { context.world.cover("records are deleted") }
        context.records.deletionAcknowledged(in: partition, before: offset)
      } else {
        client.unexpected(error, from: .deleteRecords)
      }
      start()
    }
  }
}
