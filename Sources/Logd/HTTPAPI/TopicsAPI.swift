import Authorization
import CommitLog
import HTTPTypes
import Hummingbird
import NIOCore
import ServiceLifecycle
import Telemetry
import Tracing

/// The HTTP API for topics: `GET /topics` lists them, `POST /topics/NAME` appends records, `GET /topics/NAME` reads them.
struct TopicsAPI {
  let directory: TopicDirectory
  let answers: HTTPAnswers

  private var loop: any EventLoop { directory.log.eventLoop }

  func addRoutes(to router: Router<APIRequestContext>) {
    let refuse: @Sendable (HTTPResponse.Status, String) -> Response = { [answers] in answers.failure($0, $1) }
    router.serve(
      "/topics",
      [.get: { request, context in await answers.answer(.topic, request, context) { try await list(context) } }],
      refusal: refuse)
    router.serve(
      "/topics/:topic",
      [
        .post: { request, context in
          let topic = Self.topic(of: context)
          return await answers.answer(.produce, on: topic, request, context) {
            try await produce(request, context, topic)
          }
        },
        .get: { request, context in
          let topic = Self.topic(of: context)
          return await answers.answer(.consume, on: topic, request, context) {
            try await consume(request, context, topic)
          }
        },
      ], refusal: refuse)
  }

  private static func topic(of context: APIRequestContext) -> String {
    context.parameters["topic"].map { String($0) } ?? ""
  }

  // MARK: Listing

  private func list(_ context: APIRequestContext) async throws -> any Encodable & Sendable {
    try await directory.log.confirmEnd()
    let (table, transactions) = try await loop.submit { [topics = directory.topics] in
      (topics.topics, topics.transactions)
    }.get()
    guard let table, let transactions else { throw EndUnconfirmed.noLeader }
    var listed: [TopicJSON.Topics.Topic] = []
    for topic in table.topicsByName
    where await answers.shows(topic.name.rawValue, context) {
      listed.append(TopicJSON.Topics.Topic(topic, in: table, transactions))
    }
    return TopicJSON.Topics(topics: listed)
  }

  // MARK: Appending

  private func produce(
    _ request: Request, _ context: APIRequestContext, _ topic: String
  ) async throws -> any Encodable & Sendable {
    let body = try await answers.body(request, context)
    let example = #"{"records": [{"key": "…", "value": "…"}]}"#
    let decoded = try RecordMessages.decode(TopicJSON.ProduceBody.self, body, expected: example)
    var message = TopicMessages.ProduceRequest()
    message.topic = topic
    message.partition = try decoded.partition ?? request.uri.queryParameters["partition"].map { try Self.partition($0) }
    switch (decoded.record, decoded.records) {
    case (let record?, nil): message.records = [try record.decoded(answers.values, of: "record", now: .now)]
    case (nil, let records?) where !records.isEmpty:
      for (number, record) in records.enumerated() {
        message.records.append(try record.decoded(answers.values, of: "records.\(number)", now: .now))
      }
    case (_?, _?): throw RecordMessages.BadBody(description: "record and records are both set; send one of them")
    default: throw RecordMessages.BadBody(description: "there are no records; send \(example)")
    }
    try await answers.pace(.produce, bytes: body.readableBytes, on: topic, context)
    let appended = try await append(message)
    return TopicJSON.ProduceResponse(
      places: appended.places.map { place in
        TopicJSON.Place(
          partition: place.partition, offset: place.offset.rawValue, count: decoded.record == nil ? place.count : nil)
      })
  }

  private static func partition(_ text: Substring) throws(RecordMessages.BadBody) -> UInt32 {
    guard let partition = UInt32(text) else {
      throw RecordMessages.BadBody(description: "partition is not a whole number from 0 to \(UInt32.max): \(text)")
    }
    return partition
  }

  private func append(_ message: TopicMessages.ProduceRequest) async throws -> AppendedToTopic {
    let trace = ServiceContext.current?.traceContext
    return try await loop.flatSubmit { [directory, loop] in
      let promise = loop.makePromise(of: AppendedToTopic.self)
      directory.append(message, trace: trace) { promise.completeWith($0.mapError { $0 }) }
      return promise.futureResult
    }.get()
  }

  // MARK: Reading

  private func consume(
    _ request: Request, _ context: APIRequestContext, _ topic: String
  ) async throws -> any Encodable & Sendable {
    var fields = Dictionary(
      request.uri.queryParameters.map { (String($0.key), ConsumeFields.Field($0.value)) },
      uniquingKeysWith: { first, _ in first })
    fields["partition"] = nil
    let wanted = try ConsumeFields(fields).request()
    let place = try request.uri.queryParameters["partition"].map { try Self.partition($0) } ?? 0
    let reader = try await loop.flatSubmit { [directory, loop] in
      let promise = loop.makePromise(of: (any PartitionReader).self)
      directory.find(topic) { found in
        promise.completeWith(
          Result { () throws(TopicLookupError) in try directory.reader(of: place, in: try found.get()) }.mapError { $0 }
        )
      }
      return promise.futureResult
    }.get()
    let limits = ConsumeLimits(records: wanted.maximumRecords, bytes: wanted.maximumBytes)
    let read = try await reader.records(from: wanted.offset, limits, wait: wanted.wait, on: loop)
    try await answers.pace(
      .consume, bytes: read.records.reduce(0) { $0 + $1.record.byteCount }, on: topic, context)
    return TopicJSON.ConsumeResponse(
      records: read.records.map { TopicJSON.Record($0.record, at: $0.offset, answers.values) },
      nextOffset: read.next.rawValue, endOffset: read.end.rawValue)
  }
}

extension TopicJSON.Topics.Topic {
  init(_ topic: Topic, in table: TopicTable, _ transactions: TransactionTable) {
    let partitions = topic.partitions.enumerated().compactMap { place, number in
      table.partition(number).map { partition in
        Partition(
          partition: UInt32(place), startOffset: partition.startOffset.rawValue,
          endOffset: transactions.stableEnd(of: partition).rawValue)
      }
    }
    self.init(name: topic.name.rawValue, partitions: partitions)
  }
}

extension PartitionReader {
  typealias ReadRecords = (records: [(offset: Offset, record: TopicRecord)], next: Offset, end: Offset)

  /// Reads for async code what a Consume call of `log.v2` would be answered.
  func records(
    from offset: Offset, _ limits: ConsumeLimits, wait: TimeAmount?, on loop: any EventLoop
  ) async throws -> ReadRecords {
    guard let known = try await loop.submit({ self.extent }).get() else { throw ProduceError.partitionDeleted }
    var extent = known
    if offset >= extent.end, wait == nil || offset > extent.end {
      try await confirmEnd(on: loop)
      extent = try await loop.submit { self.extent }.get() ?? extent
    }
    if !extent.contains(offset) {
      guard offset == extent.end, let wait else {
        throw LogError.outOfRange(requested: offset, start: extent.start, end: extent.end)
      }
      guard try await becomesReadable(offset, within: wait, on: loop) else { return ([], offset, extent.end) }
    }
    let batches = try await loop.flatSubmit { self.read(from: offset, maximumBytes: limits.bytes) }.get()
    let end = try await loop.submit { self.extent?.end }.get()
    var read: ReadRecords = ([], offset, end ?? extent.end)
    var bytes = 0
    for batch in batches {
      if batch.isHidden {
        read.next = max(read.next, batch.nextOffset)
        continue
      }
      // The caller's thread may take its time to decompress; an event loop's may not.
      var records = try batch.open()
      while let next = records.next() {
        guard next.offset >= read.next else { continue }
        bytes += next.record.byteCount
        guard read.records.isEmpty || (read.records.count < limits.records && bytes <= limits.bytes) else {
          return read
        }
        read.records.append(next)
        read.next = next.offset.advanced(by: 1)
      }
    }
    return read
  }

  /// `confirmEnd` for async code.
  func confirmEnd(on loop: any EventLoop) async throws {
    try await loop.flatSubmit {
      let promise = loop.makePromise(of: Void.self)
      self.confirmEnd { promise.completeWith($0.mapError { $0 }) }
      return promise.futureResult
    }.get()
  }

  /// Whether the record comes in that time; not when the server is told to stop before.
  func becomesReadable(_ offset: Offset, within time: TimeAmount, on loop: any EventLoop) async throws -> Bool {
    let promise = loop.makePromise(of: Bool.self)
    let wait = try await loop.submit {
      let timer = loop.scheduleTask(in: time) { promise.succeed(false) }
      let waiter = self.whenReadable(offset, orElse: nil) {
        timer.cancel()
        promise.succeed(true)
      }
      return (timer, waiter)
    }.get()
    let isReadable = try await withTaskCancellationOrGracefulShutdownHandler {
      try await promise.futureResult.get()
    } onCancelOrGracefulShutdown: {
      promise.succeed(false)
    }
    wait.0.cancel()
    loop.execute { self.cancel(wait.1) }
    return isReadable
  }
}
