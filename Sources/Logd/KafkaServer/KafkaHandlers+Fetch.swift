import Authorization
import CommitLog
import KafkaProtocol
import NIOCore

extension KafkaHandlers {
  /// What one answer has at most, whatever its client would take: it is held until the client has read it.
  fileprivate static let maximumFetchBytes = 4 << 20

  func fetch(_ request: FetchRequest, _ call: KafkaCall) {
    // The session is one of a Kafka broker that had this address.
    guard !request.continuesSession else {
      return call.answer(FetchRequest.self, .with { $0.error = .fetchSessionNotFound })
    }
    awaitTopics(request.topics.map(\.name)) { self.start(request, call, unconfirmed: $0) }
  }

  private func start(_ request: FetchRequest, _ call: KafkaCall, unconfirmed: KafkaFailure?) {
    guard !call.isEnded else { return }
    let sources = request.topics.flatMap { topic in
      topic.partitions.map { wanted in
        var source = FetchCall.Source(
          offset: Offset(UInt64(max(0, wanted.offset))), maximumBytes: Int(max(1, wanted.maximumBytes)))
        do throws(KafkaFailure) {
          source.number = try partition(wanted.index, of: topic.name, for: .consume, call, unconfirmed: unconfirmed)
          guard wanted.offset >= 0 else { throw KafkaFailure(.offsetOutOfRange, "the offset is negative") }
          // A pause holds for one connection; whoever is deep in debt gets nothing on another.
          source.isThrottled = (try? call.charge(limiter, .consume, bytes: 0, on: topic.name)) == nil
          source.reader = reader(of: source.number, readsCommitted: request.readsCommitted)
        } catch { source.failure = error }
        return source
      }
    }
    let limits = FetchPlan<StoredRecords>.Limits(
      minimumBytes: Int(request.minimumBytes),
      maximumBytes: max(1, min(Int(request.maximumBytes), Self.maximumFetchBytes)))
    let fetch = FetchCall(request, sources, limits, handlers: self, call)
    // Most clients name no rack, and for them nobody looks who the members are.
    let nearest = request.rack.isEmpty ? nil : cluster(for: call).nearest(to: request.rack, turn: call.session.number)
    if let nearest { fetch.send(to: nearest) } else { fetch.start() }
  }
}

/// Reads for one Fetch request until ``FetchPlan`` has enough.
private final class FetchCall {
  struct Source {
    var offset: Offset
    var maximumBytes: Int
    var number = PartitionNumber.log
    /// nil with a failure.
    var reader: (any PartitionReader)?
    var failure: KafkaFailure?
    var isThrottled = false
  }

  private let request: FetchRequest
  private var sources: [Source]
  private var plan: FetchPlan<StoredRecords>
  private let handlers: KafkaHandlers
  private let call: KafkaCall
  private var waiters: [(reader: any PartitionReader, waiter: ReadWaiter)] = []
  /// Until the first of the waiters runs. One entry may wake several, and only one of them may go on.
  private var isWaiting = false
  /// What is sent in place of the stored batches of some partitions.
  private var converted: [Int: ByteBuffer] = [:]
  private var timer: Scheduled<Void>?

  init(
    _ request: FetchRequest, _ sources: [Source], _ limits: FetchPlan<StoredRecords>.Limits,
    handlers: KafkaHandlers, _ call: KafkaCall
  ) {
    self.request = request
    self.sources = sources
    self.handlers = handlers
    self.call = call
    let partitions = sources.map { source in
      var partition = FetchPlan<StoredRecords>.Partition(from: source.offset, maximumBytes: source.maximumBytes)
      partition.isDone = source.reader == nil || source.isThrottled
      return partition
    }
    plan = FetchPlan(
      partitions, limits: limits,
      answersAtOnce: request.maximumWaitMilliseconds <= 0 || sources.contains { $0.failure != nil })
  }

  func start() {
    checkPlaces { [self] in
      guard !call.isEnded else { return }
      call.onEnd = { self.stopWaiting() }
      call.onDrain = { self.expire() }
      if request.maximumWaitMilliseconds > 0 {
        timer = call.eventLoop.assumeIsolated().scheduleTask(
          in: .milliseconds(Int64(request.maximumWaitMilliseconds))
        ) { self.expire() }
      }
      advance()
    }
  }

  /// The client is to read from another server, which is nearer to it (KIP-392).
  func send(to broker: Int32) {
    call.answer(FetchRequest.self, response(preferring: broker))
  }

  /// A client whose place is out of range forgets it, so nobody is told so who may only be ahead of this node.
  private func checkPlaces(_ next: @escaping () -> Void) {
    let isAhead = sources.contains { source in source.reader?.highWatermark.map { source.offset > $0 } ?? false }
    guard isAhead, let reader = sources.lazy.compactMap(\.reader).first else {
      refuseWrongPlaces()
      return next()
    }
    reader.confirmEnd { result in
      switch result {
      case .success: self.refuseWrongPlaces()
      case .failure(let error):
        for place in self.sources.indices { self.refuse(place, KafkaFailure(error)) }
      }
      next()
    }
  }

  private func refuseWrongPlaces() {
    for place in sources.indices where sources[place].reader != nil { refuseWrongPlace(place) }
  }

  private func refuseWrongPlace(_ place: Int) {
    guard let extent = sources[place].reader?.extent else {
      return refuse(place, KafkaFailure(.unknownTopicOrPartition, "the topic was deleted"))
    }
    let offset = plan.partitions[place].next
    guard offset < extent.start || offset > sources[place].reader?.highWatermark ?? extent.end else { return }
    refuse(place, KafkaFailure(.offsetOutOfRange, "offset \(offset) is not in \(extent.start) to \(extent.end)"))
  }

  private func refuse(_ place: Int, _ failure: KafkaFailure) {
    guard sources[place].failure == nil else { return }
    sources[place].failure = failure
    sources[place].reader = nil
    plan.fail(place)
  }

  // MARK: Reading

  private func advance() {
    while !call.isEnded {
      let step = plan.next { [sources] place, next in sources[place].reader?.extent?.contains(next) ?? false }
      switch step {
      case .answer: return answer()
      case .wait(let places):
        // Of what was removed meanwhile nothing comes.
        let lost = places.filter { place in
          sources[place].reader?.extent.map { plan.partitions[place].next < $0.start } ?? true
        }
        if lost.isEmpty { return wait(for: places) }
        for place in lost where plan.partitions[place].batches.isEmpty { refuseWrongPlace(place) }
        for place in lost { plan.fail(place) }
      case .read(let place, let maximumBytes):
        guard let reader = sources[place].reader else { preconditionFailure("partition \(place) cannot be read") }
        let next = plan.partitions[place].next
        if let batches = reader.readCached(from: next, maximumBytes: maximumBytes) {
          add(batches)
          continue
        }
        return reader.read(from: next, maximumBytes: maximumBytes).assumeIsolated().whenComplete { result in
          switch result {
          case .success(let batches): self.add(batches)
          case .failure(let error):
            self.refuse(place, KafkaFailure(.storageError, "\(error)"))
          }
          self.advance()
        }
      }
    }
  }

  private func add(_ batches: [StoredRecords]) {
    plan.add(batches.map { ($0, $0.byteCount, $0.nextOffset) })
  }

  // MARK: Waiting

  private func wait(for places: [Int]) {
    isWaiting = true
    // One that is there already wakes it at once, and the others are not asked.
    for place in places where isWaiting {
      guard let reader = sources[place].reader else { continue }
      let waiter = reader.whenReadable(
        plan.partitions[place].next,
        orElse: { [self] reason in
          refuse(place, KafkaFailure(reason))
          wake()
        }, { self.wake() })
      waiters.append((reader, waiter))
    }
  }

  private func wake() {
    guard isWaiting else { return }
    cancelWaiters()
    // Not within the call that the log makes: it goes on with what it does first.
    call.eventLoop.assumeIsolated().execute { self.advance() }
  }

  private func expire() {
    plan.expire()
    wake()
  }

  private func cancelWaiters() {
    for (reader, waiter) in waiters { reader.cancel(waiter) }
    waiters = []
    isWaiting = false
  }

  private func stopWaiting() {
    cancelWaiters()
    timer?.cancel()
    timer = nil
  }

  // MARK: Answering

  /// A consumer that learns of a new leader asks where the old epoch ended. If a Fetch from before then still brought it newer records,
  /// librdkafka would find itself beyond that end, take the log for truncated, and read them again.
  private func refuseOldEpochs() {
    let term = handlers.leaderWatch.value.term
    // No leader has epoch 0, so a client that says 0 keeps no epochs, like one that says -1.
    for (place, wanted) in request.topics.lazy.flatMap(\.partitions).enumerated()
    where wanted.leaderEpoch > 0 && wanted.leaderEpoch < term {
      refuse(place, KafkaFailure(.fencedLeaderEpoch, "the leader has changed"))
    }
  }

  private func answer() {
    stopWaiting()
    refuseOldEpochs()
    convert { [self] in
      guard !call.isEnded else { return }
      var (response, pause, rest) = (response(), TimeAmount.zero, plan.partitions[...])
      for topic in request.topics {
        let bytes = rest.prefix(topic.partitions.count).reduce(0) { $0 + $1.bytes }
        rest = rest.dropFirst(topic.partitions.count)
        pause = max(
          pause, (try? call.charge(handlers.limiter, .consume, bytes: bytes, on: topic.name)) ?? UsageMeter.longestWait)
      }
      response.throttleMilliseconds = Int32(clamping: pause.nanoseconds / 1_000_000)
      call.answer(FetchRequest.self, response, pause: pause)
    }
  }

  /// - Parameter broker: who has the records nearer to the client; nil: they are in here.
  private func response(preferring broker: Int32? = nil) -> FetchRequest.Response {
    var (response, place) = (FetchRequest.Response(), 0)
    response.topics = request.topics.map { topic in
      topic.map { partition in
        var result = describe(place, partition.index)
        if let broker, result.error == .none { result.preferredReplica = broker }
        place += 1
        return result
      }
    }
    return response
  }

  private func describe(_ place: Int, _ index: Int32) -> FetchRequest.PartitionResult {
    var result = FetchRequest.PartitionResult()
    result.index = index
    if let failure = sources[place].failure {
      result.error = failure.code
      return result
    }
    let partition = plan.partitions[place]
    let stable = handlers.reader(of: sources[place].number, readsCommitted: true)
    if let extent = stable.extent, let end = stable.highWatermark {
      result.highWatermark = Int64(end.rawValue)
      result.lastStableOffset = Int64(extent.end.rawValue)
      result.startOffset = Int64(extent.start.rawValue)
    }
    if request.readsCommitted { result.abortedTransactions = partition.batches.abortedTransactions }
    var batches = partition.batches.compactMap(\.topicBatch?.buffer)
    // librdkafka needs the marker, and asks in version 11 or later. Simpler clients of older versions might show it as a record.
    if call.header.version >= 11, let marker = partition.batches.last?.topicBatch?.markerForEmptyBatch {
      batches[batches.count - 1] = marker.buffer
    }
    result.records = RecordBytes(converted[place].map { [$0] } ?? batches)
    return result
  }

  /// Topic `log` is stored in a format of its own, and old clients read another. That is written on a thread that may take its time.
  private func convert(_ next: @escaping () -> Void) {
    let isOld = call.header.version < FetchRequest.firstVersionWithBatches
    let jobs = sources.indices.filter { (isOld || sources[$0].number == .log) && !plan.partitions[$0].batches.isEmpty }
      .map { (place: $0, batches: plan.partitions[$0].batches, offset: sources[$0].offset) }
    guard !jobs.isEmpty else { return next() }
    handlers.environment.runBlocking {
      var room = KafkaHandlers.maximumFetchBytes
      return try jobs.map { ($0.place, try $0.batches.converted(from: $0.offset, toMessages: isOld, room: &room)) }
    }.assumeIsolated().whenComplete { [self] result in
      switch result {
      case .success(let bytes): converted = Dictionary(uniqueKeysWithValues: bytes)
      case .failure(let error): for job in jobs { refuse(job.place, KafkaFailure(.storageError, "\(error)")) }
      }
      next()
    }
  }
}

extension StoredRecords {
  fileprivate var topicBatch: TopicBatch? {
    switch self {
    case .topic(let batch), .aborted(let batch): batch
    case .log: nil
    }
  }
}

extension [StoredRecords] {
  /// As batches of format 2, or as messages of format 1.
  ///
  /// - Parameter room: in bytes. Decompressed, they may be many times what was read.
  fileprivate func converted(from start: Offset, toMessages: Bool, room: inout Int) throws -> ByteBuffer {
    var bytes = ByteBuffer()
    for stored in self where !stored.isHidden && bytes.readableBytes < room {
      var records = try stored.open()
      if !toMessages, case .log(let original) = stored {
        var builder = TopicBatch.Builder(capacity: stored.byteCount)
        while let (_, record) = records.next() { builder.append(record) }
        var batch = builder.finish()
        batch.stamp(baseOffset: original.baseOffset, term: original.term)
        bytes.writeImmutableBuffer(batch.buffer)
      } else {
        while let (offset, record) = records.next(), bytes.readableBytes < room {
          if offset >= start { MessageSet.write(record, at: offset, to: &bytes) }
        }
      }
    }
    room -= bytes.readableBytes
    return bytes
  }

  /// Clients drop a producer's records from such an offset up to its next marker, and expect each transaction once.
  var abortedTransactions: [FetchRequest.AbortedTransaction] {
    var (listed, open): ([FetchRequest.AbortedTransaction], Set<Int64>) = ([], [])
    for stored in self {
      if case .aborted(let batch) = stored, let producer = batch.producer?.id, open.insert(producer).inserted {
        listed.append(.with { ($0.producer, $0.firstOffset) = (producer, Int64(batch.baseOffset.rawValue)) })
      } else if !open.isEmpty, case .topic(let batch) = stored, let marker = batch.marker {
        open.remove(marker.producer.id)
      }
    }
    return listed
  }
}
