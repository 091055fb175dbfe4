import Authorization
import Broker
import CommitLog
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Takes the batches of one Produce request to their partitions: admits, decodes and appends them.
///
/// It lasts until the last batch is appended. The connection's next request begins after that, so pauses keep the order.
final class ProduceCall {
  /// So many batches of a request are checked or appended without a pause. They take about 10 ms on a slow processor.
  private static let batchesPerStep = 1000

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
    /// The batches that were refused with "not found" or "denied". If that does not stand its review, the producer sends
    /// them again, so no later batch may overtake them.
    var underReview: [Origin] = []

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
        if failure.code.isAbsenceOrDenial { underReview.append(origin) }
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
      guard !underReview.isEmpty, let mark = call.review?.mark else { return send() }
      // Other requests lose their connection if the review fails. Here that would make the producer repeat stored batches.
      handlers.broker.confirmation.review(refusalSince: mark, for: call.caller) { [self] doubt in
        if let doubt {
          for origin in underReview { set(.failure(KafkaFailure(doubt)), for: origin) }
        }
        send()
      }
    }

    private func send() {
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

  private let request: ProduceRequest
  private let handlers: KafkaHandlers
  private let call: KafkaCall
  private let progress: Progress
  private var unconfirmed: BrokerError?
  /// The term in which this node led when it took the rules of the batches.
  private var term: Term?
  /// See ``topicsOverLimit()``.
  private var overLimit: [Int: KafkaFailure] = [:]
  private var writes: [Write] = []
  /// The decoded records of each of `writes`.
  private var batches: [Result<TopicBatch, KafkaFailure>] = []

  init(_ request: ProduceRequest, _ handlers: KafkaHandlers, _ call: KafkaCall) {
    self.request = request
    self.handlers = handlers
    self.call = call
    progress = Progress(request, handlers, call)
  }

  private var broker: Broker { handlers.broker }

  func start() {
    broker.catalog.awaitTopics(request.topics.map(\.name)) { unconfirmed in
      self.unconfirmed = unconfirmed
      self.term = self.broker.termAsLeader
      self.overLimit = self.topicsOverLimit()
      self.writes.reserveCapacity(self.request.topics.reduce(0) { $0 + $1.partitions.count })
      self.admit(fromTopic: 0, partition: 0, position: 0)
    }
  }

  /// Finds the partition of each batch, and checks rights and limits.
  ///
  /// - Parameter first: counts the batches of all topics.
  private func admit(fromTopic firstTopic: Int, partition firstPartition: Int, position first: Int) {
    var position = first
    for topicIndex in firstTopic..<request.topics.count {
      let topic = request.topics[topicIndex]
      if progress.response.topics.count == topicIndex {
        progress.response.topics.append(topic.map { partition in .with { $0.index = partition.index } })
      }
      // The checks of one partition hold for the topic's others, until other work has run.
      var admitted: (numbers: Topic.Partitions, rules: BatchRules)?
      for index in (topicIndex == firstTopic ? firstPartition : 0)..<topic.partitions.count {
        guard position - first < Self.batchesPerStep else {
          return call.later { [position] in
            self.admit(fromTopic: topicIndex, partition: index, position: position)
          }
        }
        defer { position += 1 }
        let partition = topic.partitions[index]
        let records = partition.records.parts?.first ?? ByteBuffer()
        let origin = Origin(topic: topicIndex, partition: index, producer: TopicBatch.claimedProducer(in: records))
        do throws(KafkaFailure) {
          if let producer = origin.producer {
            try call.session.refusedBatches.admit(producer, topic: topic.name, partition: partition.index)
          }
          let target: Partition
          if let numbers = admitted?.numbers, numbers.indices.contains(Int(partition.index)) {
            target = broker.catalog.partition(numbers[Int(partition.index)], .readUncommitted)
          } else {
            target = try find(partition.index, of: topic.name)
          }
          let rules = admitted?.rules ?? broker.appender.batchRules(of: target)
          if admitted == nil, topic.partitions.count > 1 {
            admitted = broker.catalog.lookUp(topic.name).map { ($0.partitions, rules) }
          }
          if let bytes = call.omittedBatches[position] { throw refusal(ofOmittedBatch: bytes, for: target) }
          if let refusal = overLimit[topicIndex] { throw refusal }
          let wait = broker.appender.chargeWithoutRefusing(
            bytes: partition.records.byteCount, on: topic.name, to: call.caller)
          progress.pause.extend(to: Pause(wait, to: .produce, topic: topic.name, by: call.caller))
          writes.append(Write(origin: origin, partition: target, rules: rules, records: records))
        } catch {
          let denial = request.transactionalID.flatMap { broker.transactions.denial(of: $0, to: call.caller) }
          progress.set(.failure(denial.map { KafkaFailure($0) } ?? error), for: origin)
        }
      }
    }
    progress.missing = writes.count
    decode()
  }

  /// A partition that the caller may write to.
  private func find(_ index: Int32, of topic: String) throws(KafkaFailure) -> Partition {
    if let reserved = ReservedTopic(topic), reserved != .metadata || broker.catalog.lookUp(topic) != nil {
      try handlers.permitAdministering(topic, .writeTopic, call)
      throw KafkaFailure(BrokerError.reservedTopic(reserved))
    }
    return try handlers.partition(index, of: topic, for: .writeTopic, call, unconfirmed: unconfirmed)
  }

  private func append(from first: Int) {
    // The producer may have moved to another connection while the batches were decompressed, or since the last step.
    guard !handlers.dropIfLate(request, call) else { return }
    let step = first..<min(first + Self.batchesPerStep, writes.count)
    let refusal = includeInTransaction(writes[step], batches[step])
    for (write, batch) in zip(writes[step], batches[step]) {
      if let refusal {
        Receiver(progress: progress, origin: write.origin, partition: write.partition).receive(
          .failure(refusal), appendTime: nil)
      } else {
        append(batch, write)
      }
    }
    guard step.upperBound == writes.count else {
      return call.later { self.append(from: step.upperBound) }
    }
    if writes.isEmpty { progress.answer() }
    // A pause begins with the answer, and the next request must not begin before it.
    guard progress.pause == nil, progress.underReview.isEmpty else { return }
    // The log accepts any sequence from a producer that it does not know, so nothing may follow a first batch that can still fail.
    if !progress.closes, !writes.contains(where: { $0.origin.producer?.sequence == 0 }) { call.handOver() }
  }

  /// A quota only delays, as in Kafka. So does a limit of the file, except on a connection that has never waited: otherwise a client
  /// could avoid every wait by connecting again. A producer with `acks=0` would not learn of a refusal, and so gets none.
  ///
  /// - Returns: the refusals, by the position of the topic in the request.
  private func topicsOverLimit() -> [Int: KafkaFailure] {
    guard request.acks != 0, !call.session.hasPaused else { return [:] }
    var refusals: [Int: KafkaFailure] = [:]
    for (index, topic) in request.topics.enumerated() {
      do throws(BrokerError) {
        try broker.appender.checkLimits(on: topic.name, for: call.caller)
      } catch { refusals[index] = KafkaFailure(error) }
    }
    return refusals
  }

  /// - Returns: why these batches are refused.
  private func includeInTransaction(
    _ writes: ArraySlice<Write>, _ batches: ArraySlice<Result<TopicBatch, KafkaFailure>>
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
    let maximum = broker.appender.batchRules(of: partition).limits.maximumBatchBytes
    guard bytes <= maximum else {
      partition.countInvalidBatch()
      return KafkaFailure(ProduceError.batchTooLarge(bytes: bytes, maximum: maximum))
    }
    return KafkaFailure(
      .requestTimedOut, "the request has more than \(handlers.maximumRequestBytes) bytes; send this batch again")
  }

  /// Checks that the records are what they say. If they are many or compressed, or have to be converted, another thread does it.
  private func decode() {
    let (writes, limit) = (self.writes, handlers.maximumRequestBytes)
    let isOld = call.header.version < ProduceRequest.firstVersionWithBatches
    guard
      isOld || writes.count > Self.batchesPerStep
        || writes.contains(where: { TopicBatch.isCompressed($0.records) || $0.rules.needsWorker })
    else {
      batches = Self.decode(writes, isOld: false, maximumRequestBytes: limit)
      return confirmRefusals()
    }
    let bytes = writes.reduce(0) { $0 + $1.records.readableBytes }
    broker.gate.decompressions.run(for: call.caller.user, holding: bytes) {
      Self.decode(writes, isOld: isOld, maximumRequestBytes: limit)
    }.assumeIsolated().whenComplete { result in
      switch result {
      case .success(let batches): self.batches = batches
      case .failure(let error):
        let failure =
          (error as? MemoryShortage).map { KafkaFailure(BrokerError.memory($0)) }
          ?? KafkaFailure(ProduceError.shuttingDown)
        self.batches = writes.map { _ in .failure(failure) }
      }
      self.confirmRefusals()
    }
  }

  private func confirmRefusals() {
    func isRefused(_ index: Int) -> Bool {
      writes[index].rules.checksSchemas && (try? batches[index].get()) == nil
    }
    guard writes.indices.contains(where: isRefused) else { return append(from: 0) }
    broker.appender.schemaChecks.confirmRefusal(checkedIn: term) { error in
      if let error {
        for index in self.writes.indices where isRefused(index) {
          self.batches[index] = .failure(KafkaFailure(error))
        }
      }
      self.append(from: 0)
    }
  }

  private static func decode(
    _ writes: [Write], isOld: Bool, maximumRequestBytes: Int
  ) -> [Result<TopicBatch, KafkaFailure>] {
    var decoder = ProduceDecoder(hasMessageSets: isOld, maximumRequestBytes: maximumRequestBytes)
    return writes.map { write in
      Result { () throws(KafkaFailure) in try decoder.batch(in: write.records, rules: write.rules) }
    }
  }

  private func append(_ decoded: Result<TopicBatch, KafkaFailure>, _ write: Write) {
    let receiver = Receiver(progress: progress, origin: write.origin, partition: write.partition)
    do throws(KafkaFailure) {
      let batch = try decoded.get()
      guard -1...1 ~= request.acks else {
        throw KafkaFailure(
          .invalidRequiredAcks, "acks is \(request.acks): use all, 1 or 0; here 1 waits for a quorum too")
      }
      try Self.check(batch, for: write.partition, sentIn: call.header.version)
      broker.appender.append(
        batch, to: write.partition, write.rules, transactionalID: request.transactionalID, by: call.caller,
        trace: call.trace, receiver: receiver)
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
