import KafkaProtocol
import NIOCore

/// A client's connection to one node. A request that times out closes it, and fails all others on it.
final class BrokerConnection {
  private struct Pending {
    var correlation: Int32
    /// Gets the response after its correlation ID, or nil.
    var complete: (ByteBuffer?) -> Void
  }

  private let context: ClientContext
  private let client: String
  private let address: String
  private var socket: (any ClientConnection)?
  private var pending: [Pending] = []
  private var correlation: Int32 = 0
  /// Requests that wait for the answer to ApiVersions, as those of every real client do; nil once it has come. So a node accepts a
  /// client's connections in the order in which the client uses them.
  private var held: [ByteBuffer]?
  /// A request whose packet was lost, and those behind it. The kernel sends them again after the client has given up.
  private var delayed: [ByteBuffer] = []

  var isClosed: Bool { socket == nil }

  init(to address: String, client: String, _ context: ClientContext) {
    (self.context, self.client, self.address) = (context, client, address)
    socket = context.world.connect(
      to: address, receive: { [weak self] in self?.receive($0) }, closed: { [weak self] in self?.fail("closed") })
    send(ApiVersionsRequest.with { $0.software = "librdkafka" }, timeout: .milliseconds(400)) { [weak self] response in
      guard let self, response != nil else { return }
      for request in held ?? [] { socket?.send(request) }
      held = nil
    }
    held = []
  }

  /// - Parameter completion: gets nil if no answer came, so the outcome is unknown.
  func send<Request: KafkaRequest>(
    _ request: Request, timeout: TimeAmount, _ completion: @escaping (Request.Response?) -> Void
  ) {
    correlation += 1
    let (api, correlation) = (Request.api, correlation)
    let header = RequestHeader(api: api, version: api.simulatedVersion, correlation: correlation, client: client)
    var frame = ByteBuffer()
    do throws(MalformedFields) {
      let body = try header.encode(request, for: api)
      frame.writeInteger(Int32(body.readableBytes))
      frame.writeImmutableBuffer(body)
    } catch { preconditionFailure("writing \(request) cannot fail: \(error)") }
    pending.append(
      Pending(correlation: correlation) { [context, address] bytes in
        do throws(MalformedFields) { completion(try bytes.map(Request.decodeResponse)) } catch {
          context.world.fail("responses are well-formed", "\(api.name) from \(address): \(error)")
        }
      })
    var timeout = timeout
    if held != nil {
      held?.append(frame)
    } else if !delayed.isEmpty || api != .apiVersions && context.losesPacket() {
      delayed.append(frame)
      timeout = min(timeout, context.milliseconds(0...20))
    } else {
      socket?.send(frame)
    }
    context.world.schedule(in: timeout) { [weak self] in
      guard let self, pending.contains(where: { $0.correlation == correlation }) else { return }
      fail("\(api.name) timed out")
    }
  }

  /// No completion runs afterwards.
  func close() {
    if let socket, !delayed.isEmpty {
      context.world.schedule(in: context.milliseconds(0...300)) { [delayed] in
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

extension KafkaAPI {
  /// The newest, except that these clients name topics by their names.
  fileprivate var simulatedVersion: Int16 {
    self == .fetch ? FetchRequest.firstVersionWithTopicIDs - 1 : versions.upperBound
  }
}

extension KafkaRequest {
  fileprivate static func decodeResponse(_ bytes: ByteBuffer) throws(MalformedFields) -> Response {
    let version = api.simulatedVersion
    var reader = FieldReader(bytes, version: version, isFlexible: api.isFlexible(version))
    if reader.isFlexible, api != .apiVersions { try reader.codeTags() }
    var response = Response()
    try reader.code(&response)
    guard reader.bytes.readableBytes == 0 else { throw MalformedFields("\(reader.bytes.readableBytes) bytes are left") }
    return response
  }
}
