import Authorization
import CommitLog
import KafkaProtocol
import NIOCore
import NIOPosix

extension KafkaHandlers {
  /// A batch of the request, on its way to its partition.
  private struct Write {
    var topic: Int
    var partition: Int
    var number: PartitionNumber
    var needsKeys: Bool
    var records: ByteBuffer
  }

  /// The answer while batches are still on their way. It holds none of the request's bytes, so the next request can use their memory.
  private final class Progress {
    let wantsAnswer: Bool
    /// Whether the request has the first batch that an idempotent producer sends to some partition.
    let beginsProducer: Bool
    var response = ProduceRequest.Response()
    var missing = 0
    var pause = TimeAmount.zero
    var hasFailed = false

    init(_ request: ProduceRequest) {
      wantsAnswer = request.acks != 0
      beginsProducer = request.topics.contains { topic in
        topic.partitions.contains { $0.records.parts?.first.map(TopicBatch.beginsProducer) ?? false }
      }
    }

    func set(_ result: Result<(offset: Offset, start: Offset?), KafkaFailure>, topic: Int, partition: Int) {
      switch result {
      case .success((let offset, let start)):
        response.topics[topic].partitions[partition].baseOffset = Int64(offset.rawValue)
        response.topics[topic].partitions[partition].startOffset = start.map { Int64($0.rawValue) } ?? -1
      case .failure(let failure):
        response.topics[topic].partitions[partition].refuse(failure)
        response.topics[topic].partitions[partition].recordErrors = failure.records.map { index in
          .with { $0.index = index }
        }
        hasFailed = true
      }
    }
  }

  func produce(_ request: ProduceRequest, _ call: KafkaCall) {
    awaitTopics(request.topics.map(\.name)) { self.take(request, call, doubt: $0) }
  }

  private func take(_ request: ProduceRequest, _ call: KafkaCall, doubt: KafkaFailure?) {
    let progress = Progress(request)
    var writes: [Write] = []
    for (topicPlace, topic) in request.topics.enumerated() {
      progress.response.topics.append(
        topic.map { partition in
          var result = ProduceRequest.PartitionResult()
          result.index = partition.index
          return result
        })
      for (place, partition) in topic.partitions.enumerated() {
        do throws(KafkaFailure) {
          let number = try self.partition(partition.index, of: topic.name, for: .produce, call, doubt: doubt)
          progress.pause = max(
            progress.pause, try call.charge(limiter, .produce, bytes: partition.records.byteCount, on: topic.name))
          writes.append(
            Write(
              topic: topicPlace, partition: place, number: number,
              needsKeys: directory.topics.topics?.topic(of: number)?.settings.needsKeys ?? false,
              records: partition.records.parts?.first ?? ByteBuffer()))
        } catch { progress.set(.failure(error), topic: topicPlace, partition: place) }
      }
    }
    // All are handed over in one turn, in their order, so that what the client sends next comes behind them.
    decode(writes, call) { batches in
      progress.missing = writes.count
      for (write, batch) in zip(writes, batches) { self.append(batch, write, request, progress, call) }
      if writes.isEmpty { self.answer(progress, call) }
      // Nothing may follow a producer's first batch before its fate is known.
      if !progress.beginsProducer { call.handOver() }
    }
  }

  private func check(
    _ batch: TopicBatch, to partition: PartitionNumber, _ request: ProduceRequest, _ call: KafkaCall
  ) throws(KafkaFailure) {
    guard -1...1 ~= request.acks else {
      throw KafkaFailure(
        .invalidRequiredAcks, "acks is \(request.acks): use all, 1 or 0; here 1 waits for a quorum too")
    }
    guard batch.isTransactional else { return }
    guard let name = request.transactionalID, batch.producer != nil, partition != .log else {
      throw KafkaFailure(
        .invalidRecord, "a transaction needs a transactional ID, a producer ID, and a topic other than \"log\"")
    }
    guard access.permits(.produce, on: name, call) else {
      throw KafkaFailure(
        .transactionalIDAuthorizationFailed, "a transactional ID needs the right to produce to its name")
    }
  }

  /// Checks that the records are what they say. Those that are compressed or have to be converted go to a thread that may take its time.
  private func decode(
    _ writes: [Write], _ call: KafkaCall, _ next: @escaping ([Result<TopicBatch, KafkaFailure>]) -> Void
  ) {
    let isOld = call.header.version < ProduceRequest.firstVersionWithBatches
    let work = { @Sendable [maximumRequestBytes] in
      var room = maximumRequestBytes
      return writes.map { write in
        Result { () throws(KafkaFailure) in try Self.batch(in: write, isOld: isOld, room: &room) }
      }
    }
    guard isOld || writes.contains(where: { TopicBatch.isCompressed($0.records) }) else { return next(work()) }
    workers.runIfActive(eventLoop: call.eventLoop, work).assumeIsolated().whenComplete { result in
      next((try? result.get()) ?? writes.map { _ in .failure(KafkaFailure(ProduceError.shuttingDown)) })
    }
  }

  /// - Parameter room: how many decompressed bytes the request may still keep.
  private static func batch(in write: Write, isOld: Bool, room: inout Int) throws(KafkaFailure) -> TopicBatch {
    var bytes = write.records
    var batch: TopicBatch
    var keyless: [Int32] = []
    do throws(TopicBatchError) {
      batch = try isOld ? MessageSet.batch(of: bytes, room: &room) : TopicBatch(decoding: &bytes)
      // Topic `log` gets its records one by one, on the event loop.
      if write.number == .log {
        batch = try batch.decompressed(room: &room)
      } else if write.needsKeys {
        keyless = try batch.records.enumerated().compactMap { $1.record.key == nil ? Int32($0) : nil }
      } else {
        try batch.validateRecords()
      }
    } catch { throw KafkaFailure(error) }
    guard isOld || bytes.readableBytes == 0 else {
      throw KafkaFailure(.invalidRecord, "\(bytes.readableBytes) bytes follow the batch: send one for each partition")
    }
    guard keyless.isEmpty else {
      throw KafkaFailure(.invalidRecord, ProduceError.keysMissing.description, records: keyless)
    }
    guard !batch.isControl, batch.count > 0 else {
      throw KafkaFailure(.invalidRecord, "the batch is empty, or a marker, which only the server writes")
    }
    return batch
  }

  private func append(
    _ decoded: Result<TopicBatch, KafkaFailure>, _ write: Write, _ request: ProduceRequest, _ progress: Progress,
    _ call: KafkaCall
  ) {
    let (number, topic, partition) = (write.number, write.topic, write.partition)
    func finish(_ result: Result<Offset, KafkaFailure>) {
      let start = reader(of: number, readsCommitted: false).extent?.start
      progress.set(result.map { ($0, start) }, topic: topic, partition: partition)
      progress.missing -= 1
      if progress.missing == 0 { answer(progress, call) }
    }
    let batch: TopicBatch
    do throws(KafkaFailure) {
      batch = try decoded.get()
      try check(batch, to: write.number, request, call)
    } catch { return finish(.failure(error)) }
    guard write.number != .log else { return appendToLog(batch, call, finish) }
    let name = batch.isTransactional ? request.transactionalID : nil
    directory.topics.produce(
      [TopicWrite(partition: write.number, batch: batch, transactionalID: name)], trace: call.trace
    ) {
      finish($0.map { $0[0].offset }.mapError { KafkaFailure(ofBatch: $0) })
    }
  }

  /// Topic `log` has the format that it always had, so its records are written anew.
  private func appendToLog(
    _ batch: TopicBatch, _ call: KafkaCall, _ completion: @escaping (Result<Offset, KafkaFailure>) -> Void
  ) {
    var request = TopicMessages.ProduceRequest()
    request.topic = TopicName.log.rawValue
    request.producer = batch.producer
    do throws(TopicBatchError) { request.records = try batch.records.map(\.record) } catch {
      return completion(.failure(KafkaFailure(error)))
    }
    directory.append(request, trace: call.trace) {
      completion($0.map { $0.places[0].offset }.mapError { KafkaFailure($0) })
    }
  }

  private func answer(_ progress: Progress, _ call: KafkaCall) {
    // A closed connection is all that tells such a producer to look for the leader.
    guard progress.wantsAnswer else { return call.finish(.init(pause: progress.pause, closes: progress.hasFailed)) }
    progress.response.throttleMilliseconds = Int32(clamping: progress.pause.nanoseconds / 1_000_000)
    // The log accepts any sequence from a producer that it does not know. So batches that are on their way behind a first one which is to be sent
    // again would overtake it; on a new connection they come in order.
    let closes =
      progress.hasFailed && progress.beginsProducer
      && progress.response.topics.contains { $0.partitions.contains(where: \.error.isPassing) }
    call.finish(
      .init(parts: ProduceRequest.encode(progress.response, to: call.header), pause: progress.pause, closes: closes))
  }
}
