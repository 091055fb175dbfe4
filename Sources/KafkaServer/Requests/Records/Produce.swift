import Authorization
import Broker
import CommitLog
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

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
    var partition: Partition
    var rules: BatchRules
    var records: ByteBuffer
  }

  /// The answer while batches are still on their way. It holds none of the request's bytes, so the next request can use their memory.
  private final class Progress {
    let wantsAnswer: Bool
    let handlers: KafkaHandlers
    let call: KafkaCall
    var response = ProduceRequest.Response()
    var missing = 0
    var pause: Pause?
    /// Whether the connection is closed after the answer.
    var closes = false

    init(_ request: ProduceRequest, _ handlers: KafkaHandlers, _ call: KafkaCall) {
      self.handlers = handlers
      wantsAnswer = request.acks != 0
      self.call = call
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
        if !wantsAnswer, !closes {
          closes = true
          let name = response.topics[topic].name.prefix(255).debugDescription
          handlers.report("a batch for \(name) with acks=0 failed: \(failure.message)", "unacknowledged", call.address)
        }
        guard let producer = origin.producer else { return }
        let (name, index) = (response.topics[topic].name, response.topics[topic].partitions[partition].index)
        // On a new connection, the producer sends its batches in order again.
        if !call.session.refusedBatches.note(failure.code, for: producer, topic: name, partition: index) {
          closes = true
        }
      }
    }

    func answer() {
      guard wantsAnswer else { return call.finish(.init(pause: pause, closes: closes)) }
      response.throttleMilliseconds = pause?.milliseconds ?? 0
      call.finish(.init(parts: ProduceRequest.encode(response, to: call.header), pause: pause, closes: closes))
    }
  }

  /// Puts the outcome of one batch into the answer, and sends that after the last.
  private struct Receiver: BatchReceiver {
    let progress: Progress
    let origin: Origin
    let partition: Partition

    func receive(_ result: Result<Offset, BrokerError>, appendTime: Timestamp?) {
      if let appendTime {
        progress.response.topics[origin.topic].partitions[origin.partition].appendTime = appendTime.milliseconds
      }
      finish(result.mapError { KafkaFailure(ofBatch: $0, version: progress.call.header.version) })
    }

    func finish(_ result: Result<Offset, KafkaFailure>) {
      progress.set(result.map { ($0, partition.extent?.start) }, for: origin)
      progress.missing -= 1
      if progress.missing == 0 { progress.answer() }
    }
  }

  func produce(_ request: ProduceRequest, _ call: KafkaCall) {
    broker.catalog.awaitTopics(request.topics.map(\.name)) { self.take(request, call, unconfirmed: $0) }
  }

  private func take(_ request: ProduceRequest, _ call: KafkaCall, unconfirmed: BrokerError?) {
    let progress = Progress(request, self, call)
    let overLimit = topicsOverLimit(in: request, call)
    var (writes, position): ([Write], Int) = ([], 0)
    for (topicIndex, topic) in request.topics.enumerated() {
      progress.response.topics.append(topic.map { partition in .with { $0.index = partition.index } })
      for (index, partition) in topic.partitions.enumerated() {
        defer { position += 1 }
        let records = partition.records.parts?.first ?? ByteBuffer()
        let origin = Origin(topic: topicIndex, partition: index, producer: TopicBatch.claimedProducer(in: records))
        do throws(KafkaFailure) {
          if let producer = origin.producer {
            try call.session.refusedBatches.admit(producer, topic: topic.name, partition: partition.index)
          }
          let target = try self.partition(
            partition.index, of: topic.name, for: .writeTopic, call, unconfirmed: unconfirmed)
          if let bytes = call.omittedBatches[position] { throw refusal(ofOmittedBatch: bytes, for: target) }
          if let refusal = overLimit[topicIndex] { throw refusal }
          let wait = broker.appender.chargeWithoutRefusing(
            bytes: partition.records.byteCount, on: topic.name, to: call.caller)
          progress.pause.extend(to: Pause(wait, to: .produce, topic: topic.name, by: call.caller))
          writes.append(Write(origin: origin, partition: target, rules: target.batchRules, records: records))
        } catch {
          let denial = request.transactionalID.flatMap { broker.transactions.denial(of: $0, to: call.caller) }
          progress.set(.failure(denial.map { KafkaFailure($0) } ?? error), for: origin)
        }
      }
    }
    // All are handed over in one turn, in their order, so that what the client sends next comes behind them.
    decode(writes, call) { batches in
      // The producer may have moved to another connection while the batches were decompressed.
      guard !self.dropIfLate(request, call) else { return }
      progress.missing = writes.count
      let refusal = self.includeInTransaction(writes, batches, request, call)
      for (write, batch) in zip(writes, batches) {
        if let refusal {
          Receiver(progress: progress, origin: write.origin, partition: write.partition).receive(
            .failure(refusal), appendTime: nil)
        } else {
          self.append(batch, write, request, progress)
        }
      }
      if writes.isEmpty { progress.answer() }
      // A pause begins with the answer, and the next request must not begin before it.
      guard progress.pause == nil else { return }
      // The log accepts any sequence from a producer that it does not know, so nothing may follow a first batch that can still fail.
      if !progress.closes, !writes.contains(where: { $0.origin.producer?.sequence == 0 }) { call.handOver() }
    }
  }

  /// A quota only delays, as in Kafka. So does a limit of the file, except on a connection that has never waited: otherwise a client
  /// could avoid every wait by connecting again. A producer with `acks=0` would not learn of a refusal, and so gets none.
  ///
  /// - Returns: the refusals, by the position of the topic in the request.
  private func topicsOverLimit(in request: ProduceRequest, _ call: KafkaCall) -> [Int: KafkaFailure] {
    guard request.acks != 0, !call.session.hasPaused else { return [:] }
    var refusals: [Int: KafkaFailure] = [:]
    for (index, topic) in request.topics.enumerated() {
      do throws(BrokerError) {
        try broker.appender.checkLimits(on: topic.name, for: call.caller)
      } catch { refusals[index] = KafkaFailure(error) }
    }
    return refusals
  }

  /// - Returns: why all batches are refused.
  private func includeInTransaction(
    _ writes: [Write], _ batches: [Result<TopicBatch, KafkaFailure>], _ request: ProduceRequest, _ call: KafkaCall
  ) -> BrokerError? {
    guard let name = request.transactionalID, call.header.version >= ProduceRequest.firstVersionThatAddsPartitions
    else { return nil }
    let transactional = zip(writes, batches).filter { (try? $1.get())?.isTransactional == true }.map(\.0)
    guard let producer = transactional.first?.origin.producer else { return nil }
    return broker.transactions.include(
      transactional.map(\.partition), in: name, by: ProducerEpoch(id: producer.id, epoch: producer.epoch),
      for: call.caller)
  }

  private func refusal(ofOmittedBatch bytes: Int, for partition: Partition) -> KafkaFailure {
    let maximum = broker.catalog.batchLimits.maximumBatchBytes
    guard bytes <= maximum else {
      partition.countInvalidBatch()
      return KafkaFailure(ProduceError.batchTooLarge(bytes: bytes, maximum: maximum))
    }
    return KafkaFailure(
      .requestTimedOut, "the request has more than \(maximumRequestBytes) bytes; send this batch again")
  }

  /// Checks that the records are what they say. Those that are compressed or have to be converted go to a thread that may take its time.
  private func decode(
    _ writes: [Write], _ call: KafkaCall, _ next: @escaping ([Result<TopicBatch, KafkaFailure>]) -> Void
  ) {
    let isOld = call.header.version < ProduceRequest.firstVersionWithBatches
    let work = { @Sendable [maximumRequestBytes] in
      var decoder = ProduceDecoder(hasMessageSets: isOld, maximumRequestBytes: maximumRequestBytes)
      return writes.map { write in
        Result { () throws(KafkaFailure) in
          try decoder.batch(in: write.records, rules: write.rules)
        }
      }
    }
    guard isOld || writes.contains(where: { TopicBatch.isCompressed($0.records) }) else { return next(work()) }
    let bytes = writes.reduce(0) { $0 + $1.records.readableBytes }
    broker.gate.decompressions.run(for: call.caller.user, holding: bytes, work).assumeIsolated().whenComplete {
      result in
      switch result {
      case .success(let batches): next(batches)
      case .failure(let error):
        let failure =
          (error as? MemoryShortage).map { KafkaFailure(BrokerError.memory($0)) }
          ?? KafkaFailure(ProduceError.shuttingDown)
        next(writes.map { _ in .failure(failure) })
      }
    }
  }

  private func append(
    _ decoded: Result<TopicBatch, KafkaFailure>, _ write: Write, _ request: ProduceRequest, _ progress: Progress
  ) {
    let receiver = Receiver(progress: progress, origin: write.origin, partition: write.partition)
    do throws(KafkaFailure) {
      let batch = try decoded.get()
      guard -1...1 ~= request.acks else {
        throw KafkaFailure(
          .invalidRequiredAcks, "acks is \(request.acks): use all, 1 or 0; here 1 waits for a quorum too")
      }
      if isStrict { try Self.check(batch, for: write.partition, sentIn: progress.call.header.version) }
      broker.appender.append(
        batch, to: write.partition, write.rules, transactionalID: request.transactionalID, by: progress.call.caller,
        trace: progress.call.trace, receiver: receiver)
    } catch {
      write.partition.countInvalidBatch()
      receiver.finish(.failure(error))
    }
  }

  private static func check(_ batch: TopicBatch, for partition: Partition, sentIn version: Int16) throws(KafkaFailure) {
    guard version >= ProduceRequest.firstVersionWithBatches else { return }
    // A program that copies batches may count on keeping their offsets.
    guard batch.baseOffset.rawValue == 0 else {
      throw KafkaFailure(
        .invalidRecord, "the batch begins at offset \(batch.baseOffset): write 0, for the server gives the offsets")
    }
    guard version >= ProduceRequest.firstVersionWithZstd || batch.codec != .zstd else {
      throw KafkaFailure(.unsupportedCompressionType, "this version of Produce has no zstd")
    }
    // Its producer may count on an abort to take the batch back.
    if !batch.isTransactional, let producer = batch.producer, partition.hasOpenTransaction(of: producer) {
      throw KafkaFailure(
        .invalidTransactionState, "the producer has a transaction open, and the batch is not part of it")
    }
  }
}
