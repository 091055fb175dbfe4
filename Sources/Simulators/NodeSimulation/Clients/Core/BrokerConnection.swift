import KafkaProtocol
import NIOCore

/// A client's connection to one node. A request that times out closes it, and fails all others on it.
final class BrokerConnection {
  private struct Pending {
    var correlation: Int32
    /// Gets the response after its correlation ID, or nil.
    var complete: (ByteBuffer?) -> Void
  }

  static let longestRetransmission = TimeAmount.milliseconds(300)

  private let context: ClientContext
  private let client: String
  private let address: String
  private var socket: (any ClientConnection)?
  private var pending: [Pending] = []
  private var correlation: Int32 = 0
  /// The API versions that the node has advertised.
  private var supported: [ApiVersionsRequest.Range] = []
  /// Requests that wait for the answer to ApiVersions, as those of every real client do; nil once it has come. So a node accepts a
  /// client's connections in the order in which the client uses them.
  private var held: [() -> ByteBuffer?]?
  /// A request whose packet was lost, and those behind it. The kernel sends them again after the client has given up.
  private var delayed: [ByteBuffer] = []

  var isClosed: Bool { socket == nil }

  init(to address: String, client: String, user: String?, _ context: ClientContext) {
    (self.context, self.client, self.address) = (context, client, address)
    socket = context.world.connect(
      to: address, as: user, receive: { [weak self] in self?.receive($0) },
      closed: { [weak self] in self?.fail("closed") })
    supported = [.init(.apiVersions)]
    // This name gets the workarounds for librdkafka, but is not moved unasked as a ``DefaultConsumer`` is.
    let request = ApiVersionsRequest.with { $0.software = "my-rdkafka" }
    send(request, in: KafkaAPI.apiVersions.versions, timeout: .milliseconds(400)) { [weak self] response in
      guard let self, let response else { return }
      supported = response.apis
      for encode in held.take() ?? [] { if let frame = encode() { socket?.send(frame) } }
    }
    held = []
  }

  /// - Parameters:
  ///   - versions: those that the client can use. It takes the newest that the node has too.
  ///   - completion: gets nil if no answer came, so the outcome is unknown.
  func send<Request: KafkaRequest>(
    _ request: Request, in versions: ClosedRange<Int16>, timeout: TimeAmount,
    _ completion: @escaping (Request.Response?) -> Void
  ) {
    correlation += 1
    let (api, correlation) = (Request.api, correlation)
    var version: Int16 = -1
    pending.append(
      Pending(correlation: correlation) { [context, address] bytes in
        do throws(MalformedFields) {
          completion(try bytes.map { bytes throws(MalformedFields) in try Request.decodeResponse(bytes, version) })
        } catch { context.world.fail("responses are well-formed", "\(api.name) from \(address): \(error)") }
      })
    let encode: () -> ByteBuffer? = { [unowned self] in
      version = min(versions.upperBound, supported.first { $0.api == api.rawValue }?.newest ?? -1)
      guard versions.contains(version) else {
        context.world.fail("a node has the clients' versions", "\(address) lacks \(versions) of \(api.name)")
        return nil
      }
      return request.frame(RequestHeader(api: api, version: version, correlation: correlation, client: client))
    }
    var timeout = timeout
    if held != nil {
      held?.append(encode)
    } else if let frame = encode() {
      if !delayed.isEmpty || api != .apiVersions && context.losesPacket() {
        delayed.append(frame)
        timeout = min(timeout, context.milliseconds(0...20))
      } else {
        socket?.send(frame)
      }
    }
    context.world.schedule(in: timeout) { [weak self] in
      guard let self, pending.contains(where: { $0.correlation == correlation }) else { return }
      fail("\(api.name) timed out")
    }
  }

  /// No completion runs afterwards.
  func close() {
    if let socket, !delayed.isEmpty {
      context.world.schedule(in: context.milliseconds(0...Int(Self.longestRetransmission.milliseconds))) { [delayed] in
        for request in delayed { socket.send(request) }
        socket.close()
      }
    } else {
      socket?.close()
    }
    (socket, pending, delayed) = (nil, [], [])
  }

  private func receive(_ response: ByteBuffer) {
    guard !isClosed else { return }
    var response = response
    guard let expected = pending.first?.correlation, response.readInteger(as: Int32.self) == expected else {
      return context.world.fail("responses are in order", "\(client) got a response from \(address) out of turn")
    }
    pending.removeFirst().complete(response)
  }

  private func fail(_ reason: String) {
    guard !isClosed else { return }
    let failed = pending
    context.world.note("\(client) loses its connection to \(address) with \(failed.count) requests: \(reason)")
    close()
    for request in failed { request.complete(nil) }
  }
}

extension KafkaRequest {
  func frame(_ header: RequestHeader) -> ByteBuffer {
    var frame = ByteBuffer()
    do throws(MalformedFields) {
      let body = try header.encode(self, for: Self.api)
      frame.writeInteger(Int32(body.readableBytes))
      frame.writeImmutableBuffer(body)
    } catch { preconditionFailure("writing \(self) cannot fail: \(error)") }
    return frame
  }

  static func decodeResponse(_ bytes: ByteBuffer, _ version: Int16) throws(MalformedFields) -> Response {
    var reader = FieldReader(bytes, version: version, isFlexible: api.isFlexible(version))
    if reader.isFlexible, api != .apiVersions { try reader.codeTags() }
    var response = Response()
    try reader.code(&response)
    guard reader.bytes.readableBytes == 0 else { throw MalformedFields("\(reader.bytes.readableBytes) bytes are left") }
    return response
  }
}
