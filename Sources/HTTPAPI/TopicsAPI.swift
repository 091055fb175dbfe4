import Authorization
package import Broker
import CommitLog
import HTTPTypes
package import Hummingbird
import NIOCore
import ReplicaInterface
import Telemetry
import Tracing

/// The HTTP API for topics: `GET /topics` lists them, `POST /topics/NAME` appends records, `GET /topics/NAME` reads them.
package struct TopicsAPI {
  let broker: Broker
  let answers: HTTPAnswers

  package init(broker: Broker, answers: HTTPAnswers) {
    self.broker = broker
    self.answers = answers
  }

  package func addRoutes(to router: Router<APIRequestContext>) {
    let refuse: @Sendable (HTTPResponse.Status, String) -> Response = { [answers] in answers.failure($0, $1) }
    router.serve(
      "/topics",
      [.get: { request, context in await answers.answer(.topic, request, context) { try await list(for: $0) } }],
      refusal: refuse)
    router.serve(
      "/topics/:topic",
      [
        .post: { request, context in
          let topic = Self.topic(of: context)
          return await answers.answer(.produce, on: .topic(topic), request, context) {
            try await produce(request, context, topic, $0)
          }
        },
        .get: { request, context in
          let topic = Self.topic(of: context)
          return await answers.answer(.consume, on: .topic(topic), request, context) {
            try await consume(request, context, topic, $0)
          }
        },
      ], refusal: refuse)
  }

  private static func topic(of context: APIRequestContext) -> String {
    context.parameters["topic"].map { String($0) } ?? ""
  }

  // MARK: Listing

  private func list(for caller: Caller) async throws -> any Encodable & Sendable {
    let (table, transactions) = try await broker.perform { broker.catalog.snapshot($0) }
    let shown = table.topicsByName.filter { broker.gate.shows(.topic($0.name.rawValue), to: caller) }
    return TopicJSON.Topics(topics: shown.map { TopicJSON.Topics.Topic($0, in: table, transactions) })
  }

  // MARK: Appending

  private func produce(
    _ request: Request, _ context: APIRequestContext, _ topic: String, _ caller: Caller
  ) async throws -> any Encodable & Sendable {
    let body = try await answers.body(request, context)
    let example = #"{"records": [{"key": "…", "value": "…"}]}"#
    let decoded = try RecordMessages.decode(TopicJSON.ProduceBody.self, body, expected: example)
    var message = TopicAppend()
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
    let (bytes, trace) = (message.records.reduce(0) { $0 + $1.byteCount }, ServiceContext.current?.traceContext)
    let appended = try await broker.append(bytes: bytes, to: topic, for: caller) { [message] in
      broker.appender.append(message, by: caller, trace: trace, completion: $0)
    }
    return TopicJSON.ProduceResponse(
      places: appended.ranges.map { range in
        TopicJSON.Place(
          partition: range.partition, offset: range.offset.rawValue, count: decoded.record == nil ? range.count : nil)
      })
  }

  private static func partition(_ text: Substring) throws(RecordMessages.BadBody) -> UInt32 {
    guard let partition = UInt32(text) else {
      throw RecordMessages.BadBody(description: "partition is not a whole number from 0 to \(UInt32.max): \(text)")
    }
    return partition
  }

  // MARK: Reading

  private func consume(
    _ request: Request, _ context: APIRequestContext, _ topic: String, _ caller: Caller
  ) async throws -> any Encodable & Sendable {
    var fields = Dictionary(
      request.uri.queryParameters.map { (String($0.key), ConsumeFields.Field($0.value)) },
      uniquingKeysWith: { first, _ in first })
    fields["partition"] = nil
    let wanted = try ConsumeFields(fields).request()
    let index = try request.uri.queryParameters["partition"].map { try Self.partition($0) } ?? 0
    let found = try await broker.perform { broker.catalog.find(topic, for: caller, $0) }
    let read = try await broker.records(
      of: broker.catalog.partition(try found.number(at: Int(index))), in: topic, from: wanted.offset,
      ConsumeLimits(records: wanted.maximumRecords, bytes: wanted.maximumBytes), wait: wanted.wait, for: caller)
    return TopicJSON.ConsumeResponse(
      records: read.records.map { TopicJSON.Record($0.record, at: $0.offset, answers.values) },
      nextOffset: read.next.rawValue, endOffset: read.end.rawValue)
  }
}

extension TopicJSON.Topics.Topic {
  init(_ topic: Topic, in table: TopicTable, _ transactions: TransactionTable) {
    let partitions = topic.partitions.enumerated().compactMap { index, number in
      table.partition(number).map { partition in
        Partition(
          partition: UInt32(index), startOffset: partition.startOffset.rawValue,
          endOffset: transactions.stableEnd(of: partition).rawValue)
      }
    }
    self.init(name: topic.name.rawValue, partitions: partitions)
  }
}
