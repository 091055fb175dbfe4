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

/// The HTTP/JSON API: `POST /` appends records, `GET /` reads them, `GET /offsets` finds where to begin.
package struct RecordsAPI {
  private static let topic = TopicName.log.rawValue

  let broker: Broker
  let answers: HTTPAnswers

  package init(broker: Broker, answers: HTTPAnswers) {
    self.broker = broker
    self.answers = answers
  }
  var values: HTTPValues { answers.values }
  private var partition: Partition { broker.catalog.logPartition }

  package func addRoutes(to router: Router<APIRequestContext>) {
    let refuse: @Sendable (HTTPResponse.Status, String) -> Response = { [answers] in answers.failure($0, $1) }
    router.add(middleware: UnknownPaths(refusal: refuse))
    router.serve(
      "/",
      [
        .post: { request, context in
          await answers.answer(.produce, request, context) { try await produce(request, context, $0) }
        },
        .get: { request, context in
          await answers.respond(.consume, request, context, query: ConsumeFields.names) {
            try await consume(request, context, $0)
          }
        },
      ], refusal: refuse)
    router.serve(
      "/offsets",
      [
        .get: { request, context in
          await answers.answer(.consume, request, context, query: ["time"]) { _ in
            try await findOffset(request, context)
          }
        }
      ], refusal: refuse)
  }

  private func produce(
    _ request: Request, _ context: APIRequestContext, _ caller: Caller
  ) async throws -> any Encodable & Sendable {
    let body = try await answers.body(request, context)
    let contents = try RecordMessages.produceContents(body, values)
    let trace = ServiceContext.current?.traceContext
    let appended = try await broker.append(bytes: contents.byteCount, to: Self.topic, for: caller) { completion in
      partition.append(contents, trace: trace) { completion($0.mapError { .notWritten($0) }) }
    }
    return RecordMessages.ProduceResponse(offset: appended.first.offset.rawValue, count: appended.count)
  }

  private func consume(
    _ request: Request, _ context: APIRequestContext, _ caller: Caller
  ) async throws -> Response {
    let wanted = try await consumeRequest(request, context)
    let page = try await broker.records(
      of: partition, in: Self.topic, from: wanted.offset, wanted.shape.limits, wait: wanted.wait, for: caller,
      on: context.readerChannel(), as: .log(values, isSingle: wanted.shape == .record, hasOffsets: !wanted.isPlain))
    return answers.response(.ok, json: page)
  }

  /// The request comes in the query, or in the body as the sources' curl lines send it: browsers and proxies drop the bodies of GET.
  private func consumeRequest(_ request: Request, _ context: APIRequestContext) async throws -> ConsumeRequest {
    try RecordMessages.consumeRequest(
      try await answers.body(request, context), query: request.uri.queryParameters.map { ($0.key, $0.value) })
  }

  private func findOffset(_ request: Request, _ context: APIRequestContext) async throws -> any Encodable & Sendable {
    try await answers.refuseBody(request, context, query: ["time"])
    let position: StartPosition =
      switch request.uri.queryParameters["time"] {
      case nil, "latest"?: .latest
      case "earliest"?: .earliest
      case let text?: .time(try RecordMessages.time(String(text)))
      }
    let found = try await broker.perform { partition.findOffset(position, completion: $0) }
    return RecordMessages.OffsetsResponse(
      offset: found.offset.rawValue, startOffset: found.extent.start.rawValue, endOffset: found.extent.end.rawValue)
  }
}
