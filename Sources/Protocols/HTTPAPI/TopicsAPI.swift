import Authorization
package import Broker
import HTTPTypes
package import Hummingbird
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Telemetry
import Tracing
import Transport

/// The HTTP API for topics: `GET /topics` lists them, `POST /topics/NAME` appends records, `GET /topics/NAME` reads them.
/// `/topics/NAME/records` does both with values in JSON, and `GET /topics/NAME/events` streams them. `POST /append` appends
/// to several topics, on conditions.
///
/// JSON values have a path of their own, and not a parameter: a node of an earlier release would ignore that, and read text as base64.
package struct TopicsAPI: Sendable {
  let broker: Broker
  let answers: HTTPAnswers

  package init(broker: Broker, answers: HTTPAnswers) {
    self.broker = broker
    self.answers = answers
  }

  package func addRoutes(to router: Router<APIRequestContext>) {
    let refuse: @Sendable (HTTPResponse.Status, String) -> Response = { [answers] in answers.failure($0, $1) }
    let readQuery = ["partition"] + ConsumeFields.names
    router.serve(
      "/topics",
      [.get: { request, context in await answers.answer(.topic, request, context) { try await list(for: $0) } }],
      refusal: refuse)
    router.serve(
      "/topics/:topic",
      [
        .post: handler(.produce, query: ["partition"], produceBytes),
        .get: handler(.consume, query: readQuery, consumeBytes),
      ],
      refusal: refuse)
    router.serve(
      "/topics/:topic/records",
      [
        .post: handler(.produce, query: ["partition"], produceJSON),
        .get: handler(.consume, query: readQuery, consumeJSON),
      ],
      refusal: refuse)
    router.serve(
      "/topics/:topic/events", [.get: handler(.consume, query: StreamRequest.names, isStream: true, stream)],
      refusal: refuse)
    router.serve("/append", [.post: { await append($0, $1) }], refusal: refuse)
  }

  /// A request about the topic in its path, of a caller that is permitted to make it.
  private struct Call {
    let request: Request
    let context: APIRequestContext
    let topic: String
    let caller: Caller
  }

  private func handler(
    _ kind: RequestKind, query: [String], isStream: Bool = false,
    _ serve: @escaping @Sendable (Call) async throws -> Response
  ) -> Router<APIRequestContext>.Handler {
    { request, context in
      let topic = context.parameters["topic"].map { String($0) } ?? ""
      return await answers.respond(kind, on: topic, request, context, query: query, isStream: isStream) { caller in
        if kind == .consume { try await answers.refuseBody(request, context, query: query) }
        return try await serve(Call(request: request, context: context, topic: topic, caller: caller))
      }
    }
  }

  // MARK: Listing

  private func list(for caller: Caller) async throws -> any Encodable & Sendable {
    let (table, transactions) = try await broker.perform { broker.catalog.snapshot($0) }
    let shown = table.topicsByName.filter { broker.gate.allows(.seeTopic, on: $0.name.rawValue, to: caller) }
    return TopicJSON.Topics(topics: shown.map { TopicJSON.Topics.Topic($0, in: table, transactions) })
  }

  // MARK: Appending

  private func produceBytes(_ call: Call) async throws -> Response {
    let body = try await answers.body(call.request, call.context)
    let decoded: TopicProduceRequest
    do throws(RecordMessages.BadBody) {
      decoded = try JSONRecords.produceRequest(body, encoded: answers.values, now: .now)
    } catch {
      guard (try? JSONRecords.produceRequest(body, now: .now)) != nil else { throw error }
      throw RecordMessages.BadBody(
        description: "\(error); for values in JSON and keys as text, POST to /topics/\(call.topic)/records")
    }
    return try await produce(decoded, call)
  }

  private func produceJSON(_ call: Call) async throws -> Response {
    let body = try await answers.body(call.request, call.context, values: .text)
    return try await produce(try JSONRecords.produceRequest(body, now: .now), call)
  }

  private func produce(_ decoded: TopicProduceRequest, _ call: Call) async throws -> Response {
    var message = TopicAppend()
    (message.topic, message.records) = (call.topic, decoded.records)
    message.partition =
      try decoded.partition ?? call.request.uri.queryParameters["partition"].map { try Self.partition($0) }
    let (bytes, trace) = (message.records.reduce(0) { $0 + $1.byteCount }, ServiceContext.current?.traceContext)
    let appended = try await broker.append(bytes: bytes, to: call.topic, for: call.caller) { [message] in
      broker.appender.append(message, by: call.caller, trace: trace, completion: $0)
    }
    let places = appended.ranges.map { range in
      TopicJSON.Place(
        partition: range.partition, offset: range.offset.rawValue, count: decoded.isSingle ? nil : range.count)
    }
    return answers.response(.ok, TopicJSON.ProduceResponse(places: places))
  }

  /// The broker checks the rights to the topics in the body.
  private func append(_ request: Request, _ context: APIRequestContext) async -> Response {
    await answers.respond(.topic, request, context) { caller in
      let append = try JSONAppend.request(try await answers.body(request, context, values: .text), now: .now)
      do {
        let offsets = try await broker.perform { broker.conditionalAppender.append(append, by: caller, completion: $0) }
        return answers.response(.ok, JSONAppend.Response(append, at: offsets))
      } catch BrokerError.unexpectedEnds(let refusal) {
        return answers.response(.conflict, JSONAppend.Response(refusal))
      }
    }
  }

  private static func partition(_ text: Substring) throws(RecordMessages.BadBody) -> UInt32 {
    guard let partition = UInt32(text) else {
      throw RecordMessages.BadBody(description: "partition is not a whole number from 0 to \(UInt32.max): \(text)")
    }
    return partition
  }

  // MARK: Reading

  private func consumeBytes(_ call: Call) async throws -> Response {
    try await consume(call, as: .encoded(answers.values))
  }

  private func consumeJSON(_ call: Call) async throws -> Response { try await consume(call, as: .json) }

  private func consume(_ call: Call, as form: RecordPage.Form) async throws -> Response {
    let (request, topic, caller) = (call.request, call.topic, call.caller)
    let fields = request.uri.queryParameters.filter { $0.key != "partition" }.map { ($0.key, $0.value) }
    let wanted = try ConsumeFields(query: fields).request()
    let index = try request.uri.queryParameters["partition"].map { try Self.partition($0) } ?? 0
    let found = try await broker.perform {
      broker.catalog.findPartition(Int(index), of: topic, for: caller, isAdmitted: true, $0)
    }
    let page = try await broker.records(
      of: found, in: topic, from: wanted.offset,
      ConsumeLimits(records: wanted.maximumRecords, bytes: wanted.maximumBytes), wait: wanted.wait, for: caller,
      on: call.context.readerChannel(), as: form)
    return answers.response(.ok, json: page)
  }

  private func stream(_ call: Call) async throws -> Response {
    let lastEventID = call.request.headers[.lastEventID]
    let wanted = try StreamRequest(
      query: call.request.uri.queryParameters.map { (String($0.key), String($0.value)) }, lastEventID: lastEventID)
    let refusal: @Sendable (any Error) -> Refusal = { answers.refusal($0, to: call.caller) }
    do {
      let team = broker.gate.team(of: call.topic)
      if let refusal = call.context.lease?.activateStream(user: call.caller.user, team: team) { throw refusal }
      return try await EventStream(of: call.topic, wanted, for: call.caller, on: call.context.readerChannel(), broker)
        .response(
          refusal: refusal)
    } catch {
      guard lastEventID != nil, let response = EventStream.response(postponedBy: refusal(error)) else { throw error }
      return response
    }
  }
}

extension HTTPField.Name {
  static let lastEventID = Self("Last-Event-ID")!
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
