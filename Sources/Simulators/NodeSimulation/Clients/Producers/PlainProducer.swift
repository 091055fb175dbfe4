import KafkaProtocol

/// A producer without idempotence and with `retries=0`, which takes every refusal but REQUEST_TIMED_OUT for final.
final class PlainProducer {
  private let context: ClientContext
  private let client: KafkaClient

  init(_ context: ClientContext) {
    self.context = context
    client = KafkaClient("plain", context)
  }

  func start() {
    guard !context.isFinishing else { return client.close() }
    // Sometimes to any node, as a client with old metadata does.
    guard !context.oneIn(6) else { return write(to: client.anyNode()) }
    client.withLeader(write)
  }

  private func write(to address: String) {
    var remaining = context.random(in: 1...3)
    for _ in 0..<remaining {
      let partition = context.pick(context.records.partitions)
      let records = context.makeRecords(for: partition, count: context.random(in: 1...2))
      client.note("sends \(records) to \(partition)")
      let request = ProduceRequest(records.map(\.encoded), to: partition, codec: context.codec)
      client.send(request, to: .node(address)) { [self] response in
        if let result = response?.result { conclude(records, result) }
        remaining -= 1
        if remaining == 0 { context.pause(then: start) }
      }
    }
  }

  private func conclude(_ records: [SentRecord], _ result: ProduceRequest.PartitionResult) {
    switch result.error {
    case .none: context.records.acknowledged(records, at: result.baseOffset)
    case .requestTimedOut: context.world.cover("a write is answered with an unknown outcome")
    case let error where error.isTransient:
      context.world.cover("a write is refused for good")
      context.records.refused(records)
    case let error: client.unexpected(error, from: .produce)
    }
  }
}
