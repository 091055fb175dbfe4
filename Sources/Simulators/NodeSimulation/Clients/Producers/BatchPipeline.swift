import KafkaProtocol
import LogFormat

/// Delivers an idempotent producer's batches to one partition, several in flight. After a failure it waits for the others, and sends
/// all that are unacknowledged again in their order.
final class BatchPipeline {
  enum Outcome {
    case delivered
    /// The attempts are used up. The batches from this sequence on may or may not be stored.
    case gaveUp(sequence: Int32)
    case refused(KafkaErrorCode, sequence: Int32)
  }

  private struct Batch {
    var records: [SentRecord]
    var sequence: Int32
    var request: ProduceRequest
  }

  private let client: KafkaClient
  private var batches: [Batch] = []
  private var attemptsLeft: Int
  private var isRetry = false
  /// The sequence number of the batch after these.
  private(set) var nextSequence: Int32

  /// - Parameter batches: ``TopicProducers/batchesKept`` at most.
  init(
    _ batches: [[SentRecord]], to partition: PartitionKey, producer: ProducerEpoch, sequence: Int32,
    transactionalID: String? = nil, attempts: Int, _ client: KafkaClient
  ) {
    (self.client, attemptsLeft, nextSequence) = (client, attempts, sequence)
    for records in batches {
      let request = ProduceRequest(
        records.map(\.encoded), to: partition,
        producer: TopicProducer(id: producer.id, epoch: producer.epoch, sequence: nextSequence),
        transactionalID: transactionalID, codec: client.context.codec)
      self.batches.append(Batch(records: records, sequence: nextSequence, request: request))
      nextSequence += Int32(records.count)
    }
  }

  func run(_ completion: @escaping (Outcome) -> Void) {
    attemptsLeft -= 1
    client.withLeader { [self] leader in
      var results: [ProduceRequest.PartitionResult?] = []
      for batch in batches {
        client.note("sends \(batch.records) to \(batch.records[0].partition) with sequence \(batch.sequence)")
        client.send(batch.request, to: .node(leader)) { [self] response in
          results.append(response?.result)
          if let result = response?.result, result.error == .none { acknowledge(batch, at: result.baseOffset) }
          if results.count == batches.count { conclude(results.map { $0?.error }, completion) }
        }
      }
    }
  }

  private func acknowledge(_ batch: Batch, at offset: Int64) {
    let context = client.context
    if isRetry, offset < context.records.knownEnd(of: batch.records[0].partition) {
      context.world.cover("a retry is acknowledged with the offset of its first copy")
    }
    context.records.acknowledged(batch.records, at: offset)
  }

  /// - Parameter errors: of each batch; nil where no answer came.
  private func conclude(_ errors: [KafkaErrorCode?], _ completion: @escaping (Outcome) -> Void) {
    batches = zip(batches, errors).filter { $1 != KafkaErrorCode.none }.map(\.0)
    guard let first = batches.first, let failure = errors.first(where: { $0 != KafkaErrorCode.none }) else {
      return completion(.delivered)
    }
    // The later batches may have been refused only because this one is missing.
    if let failure, !failure.isTransient { return completion(.refused(failure, sequence: first.sequence)) }
    guard attemptsLeft > 0 else { return completion(.gaveUp(sequence: first.sequence)) }
    if batches.count > 1 { client.context.world.cover("several batches in flight are sent again") }
    isRetry = true
    client.backOff { self.run(completion) }
  }
}
