/// Reads all partitions without a group, and now and then from the start again.
final class SoloConsumer {
  private let context: ClientContext
  private let client: KafkaClient
  private let fetcher: PartitionFetcher

  init(_ context: ClientContext) {
    self.context = context
    client = KafkaClient("consumer", context)
    fetcher = PartitionFetcher(client)
  }

  func start() {
    guard !context.isFinishing else { return client.close() }
    fetcher.assign(context.records.partitions, positions: context.oneIn(8) ? [:] : fetcher.positions)
    fetcher.poll { self.context.pause(then: self.start) }
  }
}
