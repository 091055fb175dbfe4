import Authorization
import CommitLog
import KafkaProtocol
import NIOCore

extension KafkaHandlers {
  /// Where a batch is in the request, and which producer it claims to be from.
  private struct Origin {
    var topic: Int
    var partition: Int
    var producer: TopicProducer?
  }

  /// A batch of the request, on its way to its partition.
  private struct Write {
    var origin: Origin
    var number: PartitionNumber
    var needsKeys: Bool
    var records: ByteBuffer
  }

  /// The answer while batches are still on their way. It holds none of the request's bytes, so the next request can use their memory.
  private final class Progress {
    let wantsAnswer: Bool
    let session: KafkaSession
    var response = ProduceRequest.Response()
    var missing = 0
    var pause = TimeAmount.zero
    /// Whether the connection is closed after the answer.
    var closes = false

    init(_ request: ProduceRequest, _ session: KafkaSession) {
      wantsAnswer = request.acks != 0
      self.session = session
    }

    func set(_ result: Result<(offset: Offset, start: Offset?), KafkaFailure>, for origin: Origin) {
      let (topic, partition) = (origin.topic, origin.partition)
      switch result {
      case .success((let offset, let start)):
        response.topics[topic].partitions[partition].baseOffset = Int64(offset.rawValue)
        response.topics[topic].partitions[partition].startOffset = start.map { Int64($0.rawValue) } ?? -1
      case .failure(let failure):
        response.topics[topic].partitions[partition].refuse(failure)
        response.topics[topic].partitions[partition].recordErrors = failure.records.map { index in
          .with { $0.index = index }
        }
        // A closed connection is all that tells a producer without answers to look for the leader.
        if !wantsAnswer { closes = true }
        guard let producer = origin.producer else { return }
        let (name, index) = (response.topics[topic].name, response.topics[topic].partitions[partition].index)
        // On a new connection, the producer sends its batches in order again.
        if !session.refusedBatches.note(failure.code, for: producer, topic: name, partition: index) { closes = true }
      }
    }
  }

  func produce(_ request: ProduceRequest, _ call: KafkaCall) {
    awaitTopics(request.topics.map(\.name)) { self.take(request, call, unconfirmed: $0) }
  }

  private func take(_ request: ProduceRequest, _ call: KafkaCall, unconfirmed: KafkaFailure?) {
    let progress = Progress(request, call.session)
    var (writes, position): ([Write], Int) = ([], 0)
    for (topicPlace, topic) in request.topics.enumerated() {
      progress.response.topics.append(topic.map { partition in .with { $0.index = partition.index } })
      for (place, partition) in topic.partitions.enumerated() {
        defer { position += 1 }
        let records = partition.records.parts?.first ?? ByteBuffer()
        let origin = Origin(topic: topicPlace, partition: place, producer: TopicBatch.claimedProducer(in: records))
        do throws(KafkaFailure) {
          if let producer = origin.producer {
            try call.session.refusedBatches.admit(producer, topic: topic.name, partition: partition.index)
          }
          let number = try self.partition(
            partition.index, of: topic.name, for: .produce, call, unconfirmed: unconfirmed)
          if let bytes = call.omittedBatches[position] { throw refusal(ofOmittedBatch: bytes) }
          progress.pause = max(
            progress.pause, try call.charge(limiter, .produce, bytes: partition.records.byteCount, on: topic.name))
          writes.append(
            Write(
              origin: origin, number: number,
              needsKeys: directory.topics.topics?.topic(of: number)?.settings.needsKeys ?? false, records: records))
        } catch { progress.set(.failure(error), for: origin) }
      }
    }
    // All are handed over in one turn, in their order, so that what the client sends next comes behind them.
    decode(writes, call) { batches in
      // The producer may have moved to another connection while the batches were decompressed.
      guard !self.dropIfLate(request, call) else { return }
      progress.missing = writes.count
      for (write, batch) in zip(writes, batches) { self.append(batch, write, request, progress, call) }
      if writes.isEmpty { self.answer(progress, call) }
      // The log accepts any sequence from a producer that it does not know, so nothing may follow a first batch that can still fail.
      if !progress.closes, !writes.contains(where: { $0.origin.producer?.sequence == 0 }) { call.handOver() }
    }
  }

  private func refusal(ofOmittedBatch bytes: Int) -> KafkaFailure {
    let maximum = directory.log.batchLimits.maximumBatchBytes
    guard bytes <= maximum else { return KafkaFailure(ProduceError.batchTooLarge(bytes: bytes, maximum: maximum)) }
    return KafkaFailure(
      .requestTimedOut, "the request has more than \(maximumRequestBytes) bytes; send this batch again")
  }

  private func check(
    _ batch: TopicBatch, to partition: PartitionNumber, _ request: ProduceRequest, _ call: KafkaCall
  ) throws(KafkaFailure) {
    guard -1...1 ~= request.acks else {
      throw KafkaFailure(
        .invalidRequiredAcks, "acks is \(request.acks): use all, 1 or 0; here 1 waits for a quorum too")
    }
    guard batch.isTransactional else { return }
    guard let name = request.transactionalID else {
      throw KafkaFailure(.transactionalIDAuthorizationFailed, "a transactional batch needs a transactional ID")
    }
    guard batch.producer != nil, partition != .log else {
      throw KafkaFailure(.invalidRecord, "a transaction needs a producer ID, and a topic other than \"log\"")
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
    let work = { @Sendable [maximumRequestBytes, limits = directory.log.batchLimits] in
      var decoder = ProduceDecoder(
        hasMessageSets: isOld, maximumRecordBytes: limits.maximumRecordBytes, maximumRequestBytes: maximumRequestBytes)
      return writes.map { write in
        Result { () throws(KafkaFailure) in
          try decoder.batch(in: write.records, isForLog: write.number == .log, needsKeys: write.needsKeys)
        }
      }
    }
    guard isOld || writes.contains(where: { TopicBatch.isCompressed($0.records) }) else { return next(work()) }
    environment.runBlocking(work).assumeIsolated().whenComplete { result in
      next((try? result.get()) ?? writes.map { _ in .failure(KafkaFailure(ProduceError.shuttingDown)) })
    }
  }

  private func append(
    _ decoded: Result<TopicBatch, KafkaFailure>, _ write: Write, _ request: ProduceRequest, _ progress: Progress,
    _ call: KafkaCall
  ) {
    let (number, origin) = (write.number, write.origin)
    func finish(_ result: Result<Offset, KafkaFailure>) {
      let start = reader(of: number, readsCommitted: false).extent?.start
      progress.set(result.map { ($0, start) }, for: origin)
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
    let user = origin.producer == nil ? nil : call.principal?.identity.subject.text
    directory.topics.produce(
      [TopicWrite(partition: write.number, batch: batch, transactionalID: name, user: user)], trace: call.trace
    ) { result in
      switch result {
      case .success(let places)
      where places[0].isDuplicate && batch.isTransactional && !PlantedNodeFault.retryOfAbortedBatch.isPlanted:
        self.confirmRetry(batch, at: places[0], finish)
      case .success(let places): finish(.success(places[0].offset))
      case .failure(let error): finish(.failure(KafkaFailure(ofBatch: error).forProduce(version: call.header.version)))
      }
    }
  }

  /// Topic `log` has the format that it always had, so its records are written anew.
  private func appendToLog(
    _ batch: TopicBatch, _ call: KafkaCall, _ completion: @escaping (Result<Offset, KafkaFailure>) -> Void
  ) {
    var request = AppendRequest()
    request.topic = TopicName.log.rawValue
    request.producer = batch.producer
    do throws(TopicBatchError) { request.records = try batch.records.map(\.record) } catch {
      return completion(.failure(KafkaFailure(error)))
    }
    broker.appender.append(request, by: call.caller, trace: call.trace) {
      completion(
        $0.map { $0.ranges[0].offset }.mapError {
          if case .notWritten(let error) = $0 { KafkaFailure(ofBatch: error) } else { KafkaFailure($0) }
        })
    }
  }

  private func answer(_ progress: Progress, _ call: KafkaCall) {
    guard progress.wantsAnswer else { return call.finish(.init(pause: progress.pause, closes: progress.closes)) }
    progress.response.throttleMilliseconds = Int32(clamping: progress.pause.nanoseconds / 1_000_000)
    let parts = ProduceRequest.encode(progress.response, to: call.header)
    call.finish(.init(parts: parts, pause: progress.pause, closes: progress.closes))
  }
}
