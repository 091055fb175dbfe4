import Authorization
import Certificates
import CommitLog
import Compression
import FoundationEssentials
import HTTPTypes
import Hummingbird
import Logging
import NIOCore
import Telemetry
import Tracing

/// The HTTP/JSON API: `POST /` appends records, `GET /` reads them, `GET /offsets` finds where to begin.
struct RecordsAPI {
  let log: any RecordLog
  let answers: HTTPAnswers
  var values: HTTPValues { answers.values }

  func addRoutes(to router: Router<APIRequestContext>) {
    let refuse: @Sendable (HTTPResponse.Status, String) -> Response = { [answers] in answers.failure($0, $1) }
    router.add(middleware: UnknownPaths(refusal: refuse))
    router.serve(
      "/",
      [
        .post: { request, context in
          await answers.answer(.produce, request, context) { try await produce(request, context) }
        },
        .get: { request, context in
          await answers.answer(.consume, request, context) { try await consume(request, context) }
        },
      ], refusal: refuse)
    router.serve(
      "/offsets",
      [
        .get: { request, context in
          await answers.answer(.consume, request, context) { try await findOffset(request) }
        }
      ], refusal: refuse)
  }

  private func produce(_ request: Request, _ context: APIRequestContext) async throws -> any Encodable & Sendable {
    let body = try await answers.body(request, context)
    let contents = try RecordMessages.produceContents(body, values)
    try await answers.pace(.produce, bytes: body.readableBytes, context)
    let appended = try await log.append(contents, trace: ServiceContext.current?.traceContext)
    return RecordMessages.ProduceResponse(offset: appended.place.offset.rawValue, count: appended.count)
  }

  private func consume(_ request: Request, _ context: APIRequestContext) async throws -> any Encodable & Sendable {
    let wanted = try await consumeRequest(request, context)
    let read = try await log.consume(wanted)
    try await answers.pace(.consume, bytes: read.records.reduce(0) { $0 + $1.value.readableBytes }, context)
    let records = read.records.map { RecordMessages.Record($0, values) }
    var response = RecordMessages.ConsumeResponse()
    if case .record = wanted.shape { response.record = records.first } else { response.records = records }
    if !wanted.isPlain {
      response.nextOffset = read.next.rawValue
      response.endOffset = read.end.rawValue
    }
    return response
  }

  /// The request comes in the query, or in the body as the sources' curl lines send it: browsers and proxies drop the bodies of GET.
  private func consumeRequest(_ request: Request, _ context: APIRequestContext) async throws -> ConsumeRequest {
    let query = ConsumeFields(
      Dictionary(
        request.uri.queryParameters.map { (String($0.key), ConsumeFields.Field($0.value)) },
        uniquingKeysWith: { first, _ in first }))
    if query.hasOffset { return try query.request() }
    let body = try await answers.body(request, context)
    return body.readableBytes == 0 && query.isMeant ? try query.request() : try RecordMessages.consumeRequest(body)
  }

  private func findOffset(_ request: Request) async throws -> any Encodable & Sendable {
    let found: Offset
    switch request.uri.queryParameters["time"] {
    case nil, "latest"?:
      try await log.confirmEnd()
      found = log.extent.end
    case "earliest"?: found = log.extent.start
    case let text?:
      let time = try RecordMessages.time(String(text))
      var offset = try await log.offset(at: time).get()
      if offset == log.extent.end {
        // A record of that time or later may be on its way here.
        try await log.confirmEnd()
        offset = try await log.offset(at: time).get()
      }
      found = offset
    }
    let extent = log.extent
    return RecordMessages.OffsetsResponse(
      offset: found.rawValue, startOffset: extent.start.rawValue, endOffset: extent.end.rawValue)
  }
}
