import KafkaProtocol
import LogFormat
import ReplicatedState

/// Writes bursts of batches, and retries each until it is acknowledged.
final class IdempotentProducer {
  private let context: ClientContext
  private let client: KafkaClient
  /// After so many bursts, another producer takes over.
  private let lifetime: Int
  private var bursts = 0
  private var sequences: [PartitionKey: Int32] = [:]

  init(_ context: ClientContext, lifetime: Int) {
    (self.context, self.lifetime) = (context, lifetime)
    client = KafkaClient("idempotent", context)
  }

  func start() {
    client.retry(InitProducerIDRequest(), to: .anyNode) { [self] response, error, _ in
      guard error == .none else { return client.unexpected(error, from: .initProducerID) }
      write(as: ProducerEpoch(id: response.producerID, epoch: response.epoch))
    }
  }

  private func write(as producer: ProducerEpoch) {
    guard !context.isFinishing, bursts < lifetime else { return retire() }
    bursts += 1
    let partition = context.pick(context.records.partitions)
    let batches = (0..<context.pick([1, 1, 2, 3, TopicProducers.batchesKept])).map { _ in
      context.makeRecords(for: partition, count: context.random(in: 1...3), producer: producer.id)
    }
    // A full table refuses new producers for longer than a run lasts.
    let pipeline = BatchPipeline(
      batches, to: partition, producer: producer, sequence: sequences[partition] ?? 0,
      attempts: context.isProducerTableSmall ? 3 : .max, client)
    sequences[partition] = pipeline.nextSequence
    pipeline.run { [self] outcome in
      switch outcome {
      case .delivered: context.pause { self.write(as: producer) }
      case .gaveUp:
        context.world.cover("a producer gives up while the producer table is small")
        retire()
      case .refused(let error, _):
        client.unexpected(error, from: .produce)
        retire()
      }
    }
  }

  private func retire() {
    if !context.isFinishing { IdempotentProducer(context, lifetime: lifetime).start() }
    client.close()
  }
}
