import Authorization
import Certificates
import CommitLog
import Compression
import FoundationEssentials
import HTTPTypes
import Hummingbird
import NIOCore

/// How the HTTP API takes bodies and answers, whatever it is asked for.
struct HTTPAnswers: Sendable {
  /// nil: everybody may do everything.
  let access: AccessControl?
  /// nil: everybody may use as much as there is.
  var limiter: UsageLimiter?
  let addresses: ClientAddresses
  var values = HTTPValues.base64
  let batchLimits: ProducerBatch.Limits

  /// RFC 1952, 2.3.1.
  private static let gzipMagic: [UInt8] = [0x1F, 0x8B]

  /// Base64 makes four bytes of three, and JSON up to six of one byte of text; the rest is room for the JSON around it. A batch of many
  /// small records runs into this limit before it runs into its own.
  private var maximumBodyBytes: Int {
    let bytes = max(batchLimits.maximumRecordBytes, batchLimits.maximumBatchBytes)
    return (values == .text ? 6 * bytes : (bytes + 2) / 3 * 4) + 4096
  }

  func body(_ request: Request, _ context: APIRequestContext) async throws -> ByteBuffer {
    if let length = request.headers[.contentLength].flatMap({ Int($0) }), length > maximumBodyBytes {
      throw BodyTooLarge(maximum: maximumBodyBytes)
    }
    context.channel.triggerUserOutboundEvent(ContinueHandler.BodyIsWanted(), promise: nil)
    do {
      let body = try await request.body.collect(upTo: maximumBodyBytes)
      // Whatever the headers say, which are as often wrong: no JSON begins like that.
      let isCompressed = body.readableBytesView.starts(with: Self.gzipMagic)
      return isCompressed ? try Gzip.decompress(body, maximumBytes: maximumBodyBytes) : body
    } catch is NIOTooManyBytesError {
      throw BodyTooLarge(maximum: maximumBodyBytes)
    } catch GzipError.tooLarge {
      throw BodyTooLarge(maximum: maximumBodyBytes)
    } catch let error as GzipError {
      throw RecordMessages.BadBody(description: "the body is \(error)")
    }
  }

  private struct BodyTooLarge: Error {
    var maximum: Int
  }

  private func refusal(_ kind: RequestKind, on object: Object?, _ context: APIRequestContext) async -> Response? {
    switch await access?.answer(kind, on: object, at: context.channel) {
    case nil, .permitted: nil
    case .unauthenticated(let reason): failure(.unauthorized, reason)
    case .denied(let refusal): failure(.forbidden, "\(refusal)")
    case .unknown: failure(.forbidden, "this server has no access rule for this request")
    }
  }

  func shows(_ topic: String, _ context: APIRequestContext) async -> Bool {
    guard let access else { return true }
    return access.shows(topic, to: await access.identity(at: context.channel))
  }

  /// Waits as long as the limits on a topic and on the caller require after this many bytes.
  func pace(
    _ direction: UsageMeter.Direction, bytes: Int, on topic: String = TopicName.log.rawValue,
    _ context: APIRequestContext
  ) async throws {
    guard let limiter else { return }
    let identity = await access?.identity(at: context.channel)
    let wait = try limiter.charge(direction, bytes: bytes, on: topic, by: identity?.subject.text)
    if wait > .zero { try await Task.sleep(for: .nanoseconds(wait.nanoseconds)) }
  }

  /// Runs a handler for whom may have it, and makes a JSON answer of what it returns or throws.
  ///
  /// - Parameter topic: what the request is about; nil: the log as a whole.
  func answer(
    _ kind: RequestKind, on topic: String? = nil, _ request: Request, _ context: APIRequestContext,
    _ handler: () async throws -> any Encodable & Sendable
  ) async -> Response {
    if let refusal = await refusal(kind, on: topic.map { Object(topic: $0) }, context) { return refusal }
    do {
      return response(.ok, try await handler())
    } catch let error as RecordMessages.BadBody {
      return failure(.badRequest, error.description)
    } catch let error as BodyTooLarge {
      return failure(
        .contentTooLarge,
        "the body is larger than \(error.maximum) bytes, the most that a record or batch can need; "
          + "send less at a time, or raise --max-record-bytes or --max-batch-bytes")
    } catch let error as ProduceError {
      return failure(error, request)
    } catch TopicProduceError.log(let error) {
      return failure(error, request)
    } catch TopicProduceError.lookup(let error) {
      return await failure(error, context)
    } catch let error as TopicProduceError {
      return failure(.badRequest, error.description)
    } catch let error as TopicLookupError {
      return await failure(error, context)
    } catch let error as EndUnconfirmed {
      return failure(.serviceUnavailable, error.description)
    } catch let error as UsageRefusal {
      return failure(.tooManyRequests, error.description)
    } catch let error as LogError {
      if case .elsewhere = error { return failure(.serviceUnavailable, error.description) }
      guard case .outOfRange = error else { return failure(.internalServerError, error.description) }
      return failure(.notFound, error.description)
    } catch {
      return failure(.internalServerError, "\(error)")
    }
  }

  private func failure(_ error: ProduceError, _ request: Request) -> Response {
    let error = error.addressed(by: addresses, for: request.head.authority)
    return failure(status(of: error), error.description, leader: error.leader)
  }

  private func failure(_ error: TopicLookupError, _ context: APIRequestContext) async -> Response {
    let identity = await access?.identity(at: context.channel)
    return failure(status(of: error), error.shown(to: identity, by: access).description)
  }

  private func status(of error: TopicLookupError) -> HTTPResponse.Status {
    switch error {
    case .invalidName: .badRequest
    case .unknown, .unknownPartition: .notFound
    case .unsupported: .notImplemented
    case .unconfirmed: .serviceUnavailable
    }
  }

  private func status(of error: ProduceError) -> HTTPResponse.Status {
    switch error {
    case .recordTooLarge, .batchTooLarge: .contentTooLarge
    case .invalidBatch: .badRequest
    case .overloaded, .shuttingDown, .leadershipLost, .notReady, .tooManyProducers, .groupsFull, .transaction:
      .serviceUnavailable
    case .noTopics: .notImplemented
    case .partitionDeleted: .notFound
    // Sent to a server that cannot answer for the log at the moment (RFC 9110 §15.5.20).
    case .notLeader, .transferring: .misdirectedRequest
    case .producerFenced, .sequenceTooOld, .sequenceGap: .conflict
    case .refused(.noSpace): HTTPResponse.Status(code: 507, reasonPhrase: "Insufficient Storage")
    case .refused: .internalServerError
    }
  }

  func failure(_ status: HTTPResponse.Status, _ text: String, leader: LeaderHint? = nil) -> Response {
    let leader = leader.map { RecordMessages.ErrorResponse.Leader(id: $0.id, rpcAddress: $0.address) }
    return response(status, RecordMessages.ErrorResponse(error: text, leader: leader))
  }

  private func response(_ status: HTTPResponse.Status, _ body: any Encodable) -> Response {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    // A struct of strings and numbers always encodes; the alternative would hide a mistake of ours behind a 500.
    guard let data = try? encoder.encode(body) else { preconditionFailure("\(body) cannot be encoded as JSON") }
    var buffer = ByteBuffer(bytes: data)
    buffer.writeString("\n")
    return Response(
      status: status, headers: [.contentType: "application/json"], body: ResponseBody(byteBuffer: buffer))
  }
}

/// A request to the HTTP API, with the connection that it came over.
struct APIRequestContext: RequestContext {
  var coreContext: CoreRequestContextStorage
  let channel: any Channel

  init(source: ApplicationRequestContextSource) {
    coreContext = CoreRequestContextStorage(source: source)
    channel = source.channel
  }
}

extension AccessControl {
  /// Whether whoever is at the other end of a connection may do what a request of the HTTP API is for.
  ///
  /// - Parameter object: what the request is about; nil: the log as a whole.
  func answer(_ kind: RequestKind, on object: Object?, at channel: any Channel) async -> Answer {
    answer(kind, on: object, of: await identity(at: channel), from: channel.remoteAddress)
  }

  func identity(at channel: any Channel) async -> Identity? {
    // The connection is there as long as its request; without its handler there is nobody to be known.
    let certificate = try? await channel.eventLoop.submit {
      try channel.pipeline.syncOperations.handler(type: PeerAdmissionHandler.self).identity
    }.get()
    return certificate.flatMap { $0 }.flatMap(caller)?.identity
  }
}
