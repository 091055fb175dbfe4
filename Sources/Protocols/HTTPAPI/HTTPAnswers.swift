import Authorization
package import Broker
import CommitLog
import Compression
import FoundationEssentials
import HTTPTypes
package import Hummingbird
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Transport

/// How the HTTP API takes bodies and answers, whatever it is asked for.
package struct HTTPAnswers: Sendable {
  private let broker: Broker
  var values: HTTPValues

  package init(broker: Broker, values: HTTPValues = HTTPValues.base64) {
    self.broker = broker
    self.values = values
  }

  var gate: Gate { broker.gate }
  var batchLimits: ProducerBatch.Limits { broker.catalog.batchLimits }

  /// RFC 1952, 2.3.1.
  private static let gzipMagic: [UInt8] = [0x1F, 0x8B]
  /// For the JSON around the records.
  private static let envelopeBytes = 4096

  /// Base64 makes four bytes of three, and JSON up to six of one byte of text; the rest is for the JSON around it. A batch of many
  /// small records runs into this limit before it runs into its own.
  func maximumBodyBytes(_ values: HTTPValues) -> Int {
    let bytes = max(batchLimits.maximumRecordBytes, batchLimits.maximumBatchBytes)
    return values == .text ? 6 * bytes + Self.envelopeBytes : Self.bodyBytes(forBase64: bytes)
  }

  /// The same for one request: a topic in its path may allow more. Only a body that can be too large waits for the topic.
  func maximumBodyBytes(_ values: HTTPValues, of request: Request) async throws -> Int {
    let usual = maximumBodyBytes(values)
    if let length = request.headers[.contentLength].flatMap({ Int($0) }), length <= usual { return usual }
    return max(usual, try await maximumBodyBytes(ofTopicIn: request))
  }

  private func maximumBodyBytes(ofTopicIn request: Request) async throws -> Int {
    let path = request.uri.path.split(separator: "/")
    guard path.count >= 2, path[0] == "topics" else { return 0 }
    let setting: UInt64? = try await broker.perform { [broker, name = String(path[1])] done in
      done(.success(broker.catalog.lookUp(name)?.settings.maximumBatchBytes))
    }
    return Self.bodyBytes(forBase64: batchLimits.raised(to: setting).maximumBatchBytes)
  }

  private static func bodyBytes(forBase64 bytes: Int) -> Int { (bytes + 2) / 3 * 4 + envelopeBytes }

  /// - Parameter values: how the body has them; nil: as the server is set.
  func body(_ request: Request, _ context: APIRequestContext, values: HTTPValues? = nil) async throws -> ByteBuffer {
    let usualBytes = maximumBodyBytes(values ?? self.values)
    let body = try await expandedBody(request, context, values: values ?? self.values)
    // Each value takes far more memory once it is decoded, so a topic's limit allows for larger values, not for more.
    let maximumValues = usualBytes / 2
    if body.readableBytes > usualBytes, Self.valueCount(inJSON: body) > maximumValues {
      throw RecordMessages.BadBody(description: "the body has more than \(maximumValues) JSON values: split it")
    }
    return body
  }

  /// Counts the objects and the commas between values, without checking the syntax.
  private static func valueCount(inJSON body: ByteBuffer) -> Int {
    body.withUnsafeReadableBytes { bytes in
      var count = 0
      var isInString = false
      var isEscaped = false
      for byte in bytes {
        if byte == UInt8(ascii: "\""), !isEscaped { isInString.toggle() }
        isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
        if !isInString, byte == UInt8(ascii: "{") || byte == UInt8(ascii: ",") { count += 1 }
      }
      return count
    }
  }

  private func expandedBody(
    _ request: Request, _ context: APIRequestContext, values: HTTPValues
  ) async throws -> ByteBuffer {
    var maximumBodyBytes = try await maximumBodyBytes(values, of: request)
    let body = try await rawBody(request, context, maximumBytes: maximumBodyBytes)
    // Whatever the headers say, which are as often wrong: no JSON begins like that.
    guard body.readableBytesView.starts(with: Self.gzipMagic) else { return body }
    maximumBodyBytes = max(maximumBodyBytes, try await self.maximumBodyBytes(ofTopicIn: request))
    do {
      let expanded = try Gzip.decompress(body, maximumBytes: maximumBodyBytes)
      context.channel?.triggerUserOutboundEvent(HeldBytesHandler.Event.expanded(expanded.readableBytes), promise: nil)
      return expanded
    } catch GzipError.tooLarge {
      throw BodyTooLarge(maximum: maximumBodyBytes)
    } catch {
      throw RecordMessages.BadBody(description: "the body is \(error)")
    }
  }

  /// Returns the body as it was sent.
  func rawBody(_ request: Request, _ context: APIRequestContext, maximumBytes: Int) async throws -> ByteBuffer {
    if let length = request.headers[.contentLength].flatMap({ Int($0) }), length > maximumBytes {
      throw BodyTooLarge(maximum: maximumBytes)
    }
    context.channel?.triggerUserOutboundEvent(ContinueHandler.BodyIsWanted(), promise: nil)
    do { return try await request.body.collect(upTo: maximumBytes) } catch is NIOTooManyBytesError {
      throw BodyTooLarge(maximum: maximumBytes)
    }
  }

  private struct BodyTooLarge: Error {
    var maximum: Int
  }

  /// Runs a handler if the caller may, and makes a JSON answer of what it returns or throws.
  func answer(
    _ kind: RequestKind, _ request: Request, _ context: APIRequestContext, query: [String] = [],
    _ handler: (Caller) async throws -> any Encodable & Sendable
  ) async -> Response {
    await respond(kind, request, context, query: query) { response(.ok, try await handler($0)) }
  }

  /// As ``answer(_:_:_:query:_:)``, for a handler that encodes its answer itself.
  ///
  /// - Parameters:
  ///   - query: the names that the query may have.
  ///   - isStream: the handler counts the connection itself, as that of a stream.
  func respond(
    _ kind: RequestKind, on topic: String = TopicName.log.rawValue, _ request: Request, _ context: APIRequestContext,
    query: [String] = [], isStream: Bool = false, _ handler: (Caller) async throws -> Response
  ) async -> Response {
    let caller = await caller(of: request, context)
    do {
      if let unconfirmed = try await broker.confirmAdmission(kind, on: topic, from: caller)?.get() { throw unconfirmed }
      try gate.admit(kind, on: topic, from: caller)
      if !isStream, let refusal = context.lease?.activate(user: caller.user) { throw refusal }
      try Self.check(query: request.uri.queryParameters.map { String($0.key) }, allowing: query)
      let mark = broker.confirmation.mark
      do { return try await handler(caller) } catch let error as BrokerError where request.needsLeader {
        guard [.forbidden, .notFound].contains(status(of: error)) else { throw error }
        return try await broker.perform { done in
          broker.confirmation.review(leaderRefusalSince: mark, for: caller) { done(.failure($0 ?? error)) }
        }
      }
    } catch {
      let refusal = refusal(error, to: caller)
      return failure(refusal.status, refusal.text, leader: refusal.leader)
    }
  }

  /// A misspelt parameter would get its default: a stream would begin at the end, and a record go to another partition.
  static func check(query given: [String], allowing names: [String]) throws(RecordMessages.BadBody) {
    var seen = Set<String>()
    for name in given where !name.isEmpty {
      guard names.contains(name) else {
        throw .init(description: "this request has no \(name); \(advice(forQuery: names))")
      }
      guard seen.insert(name).inserted else { throw .init(description: "\(name) is given twice") }
    }
  }

  /// For a request whose parameters are all in its query.
  func refuseBody(_ request: Request, _ context: APIRequestContext, query names: [String]) async throws {
    let body = try await body(request, context)
    // Some clients cannot send a POST without a body.
    guard body.readableBytes == 0 || body == ByteBuffer(string: "{}") else {
      throw RecordMessages.BadBody(description: "this request has no body; \(Self.advice(forQuery: names))")
    }
  }

  private static func advice(forQuery names: [String]) -> String {
    names.isEmpty ? "it takes no query" : "its query takes \(names.joined(separator: ", "))"
  }

  /// Finds the caller, against whose share the connection's memory counts from now on.
  func caller(of request: Request, _ context: APIRequestContext) async -> Caller {
    switch context.origin {
    case .member(let caller, _): return caller
    case .client(let channel):
      var caller = Caller(
        identity: await identity(context), address: context.lease?.client, authority: request.head.authority)
      caller.loginEnd = context.login?.end
      channel.triggerUserOutboundEvent(HeldBytesHandler.Event.caller(user: caller.user, gate.memory), promise: nil)
      return caller
    }
  }

  func refusal(_ error: any Error, to caller: Caller) -> Refusal {
    switch error {
    case let refusal as Refusal: return refusal
    case let error as ConnectionTable.Refusal: return Refusal(.tooManyRequests, error.description)
    case let error as RecordMessages.BadBody: return Refusal(.badRequest, error.description)
    case let shortage as MemoryShortage: return self.refusal(BrokerError.memory(shortage), to: caller)
    case let error as BodyTooLarge:
      return Refusal(
        .contentTooLarge,
        "the body is larger than \(error.maximum) bytes, the most that a record or batch can need; "
          + "send less at a time, or raise --max-record-bytes or --max-batch-bytes")
    case let error as BrokerError:
      let error = gate.tailor(error, to: caller)
      return Refusal(status(of: error), error.description, leader: leader(in: error))
    default: return Refusal(.internalServerError, "\(error)")
    }
  }

  private func leader(in error: BrokerError) -> LeaderHint? {
    switch error {
    case .notWritten(let refusal): refusal.leader
    case .coordinator(.notCoordinator(let cause)), .coordinator(.loading(let cause)): leader(in: cause)
    default: nil
    }
  }

  private func identity(_ context: APIRequestContext) async -> Identity? {
    guard gate.hasAccessRules else { return nil }
    if let login = context.login { return login.identity }
    return await context.certificate.flatMap(gate.principal)?.identity
  }

  private func status(of error: BrokerError) -> HTTPResponse.Status {
    switch error {
    case .unauthenticated: .unauthorized
    case .denied, .noAccessRule: .forbidden
    case .overLimit: .tooManyRequests
    case .batch(.overTopicLimit): .contentTooLarge
    case .invalidName, .reservedTopic, .batchLimitTooHigh, .valuesOnly, .batch: .badRequest
    case .topic, .unknownPartition, .outOfRange, .partitionDeleted: .notFound
    case .invalid: .badRequest
    case .coordinator(.notCoordinator(let cause)), .coordinator(.loading(let cause)),
      .coordinator(.groupDenied(let cause)):
      status(of: cause)
    case .coordinator(.offsetTooLarge): .badRequest
    case .coordinator(.overQuota): .tooManyRequests
    case .version, .coordinator, .unexpectedEnds, .undelete: .conflict
    case .queue(let refusal):
      switch refusal {
      case .notFound: .notFound
      case .invalidName, .invalidSetting: .badRequest
      case .isConsumerGroup, .isQueue, .hasWorkers, .noTopics, .renewalDisabled: .conflict
      case .topicRefused: .forbidden
      case .lockEnded: .gone
      case .full: .tooManyRequests
      }
    case .table(let refusal):
      switch refusal.kind {
      case .invalid, .invalidBatch: .badRequest
      case .tooLarge: .contentTooLarge
      case .full: .tooManyRequests
      case .notFound: .notFound
      case .outdated, .securityDisabled: .conflict
      }
    case .unconfirmed, .memory, .unreadable(_, nil): .serviceUnavailable
    case .notWritten(let error): status(of: error)
    case .unreadable(_, let cause?), .timeNotFound(let cause):
      if (cause as? LogError)?.isTemporary == true { .serviceUnavailable } else { .internalServerError }
    }
  }

  private func status(of error: ProduceError) -> HTTPResponse.Status {
    switch error {
    case .recordTooLarge, .batchTooLarge: .contentTooLarge
    case .invalidBatch: .badRequest
    case .overloaded, .shuttingDown, .leadershipLost, .notReady, .oldVersion, .tooManyProducers, .memoryFull,
      .groupsFull, .transaction:
      .serviceUnavailable
    case .partitionDeleted: .notFound
    // Sent to a server that cannot answer for the log at the moment (RFC 9110 §15.5.20).
    case .notLeader, .transferring: .misdirectedRequest
    case .producerFenced, .sequenceTooOld, .sequenceGap, .mirrored: .conflict
    case .refused(.noSpace): HTTPResponse.Status(code: 507, reasonPhrase: "Insufficient Storage")
    case .refused: .internalServerError
    }
  }

  func failure(_ status: HTTPResponse.Status, _ text: String, leader: LeaderHint? = nil) -> Response {
    let leader = leader.map { RecordMessages.ErrorResponse.Leader(id: $0.id, rpcAddress: $0.address) }
    return response(status, RecordMessages.ErrorResponse(error: text, leader: leader))
  }

  package func forbidden(_ text: String) -> Response { failure(.forbidden, text) }

  func response(_ status: HTTPResponse.Status, _ body: any Encodable) -> Response {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    // A struct of strings and numbers always encodes; the alternative would hide a mistake of ours behind a 500.
    guard let data = try? encoder.encode(body) else { preconditionFailure("\(body) cannot be encoded as JSON") }
    var buffer = ByteBuffer(bytes: data)
    buffer.writeString("\n")
    return response(status, json: buffer)
  }

  func response(_ status: HTTPResponse.Status, json: ByteBuffer) -> Response {
    Response(status: status, headers: [.contentType: "application/json"], body: ResponseBody(byteBuffer: json))
  }
}
