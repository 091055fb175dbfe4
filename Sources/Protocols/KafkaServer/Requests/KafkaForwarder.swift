import Authorization
package import Broker
import KafkaProtocol
package import NIOCore
import Raft
import ReplicaInterface

/// Passes requests on to the leader, as Kafka's brokers do to their controller (KIP-590). Tools rely on it: Java sends a change of settings
/// to any broker, and to the same one again after NOT_CONTROLLER.
package protocol KafkaForwarder: Sendable {
  /// Call it on the node's event loop; `completion` runs there, once.
  ///
  /// - Parameter leader: the host and port of its gRPC API.
  func forward(_ request: ForwardedRequest, to leader: String, completion: @escaping (ForwardingOutcome) -> Void)
}

/// A request with its client, as the member that received it knows them.
package struct ForwardedRequest: Sendable {
  package var api: Int32
  package var version: Int32
  package var correlation: Int32
  /// Without the header.
  package var body: ByteBuffer
  /// Empty: the client is anonymous.
  package var subject: String
  package var certificateSubject: String?
  package var javaSubject: String?
  package var isAdmin: Bool
  package var address: SocketAddress?
  /// Whether the client came to the listener `external`, unless the request names its listener.
  package var isExternal: Bool

  /// Whether it is the leader's own question to a follower, for which no client waits.
  package var isRollCall: Bool { api == RollCall.api }

  package init(
    api: Int32, version: Int32, correlation: Int32, body: ByteBuffer, subject: String, certificateSubject: String?,
    isAdmin: Bool, address: SocketAddress?, isExternal: Bool
  ) {
    (self.api, self.version, self.correlation, self.body) = (api, version, correlation, body)
    self.certificateSubject = certificateSubject
    (self.subject, self.isAdmin, self.address, self.isExternal) = (subject, isAdmin, address, isExternal)
  }
}

extension ForwardedRequest {
  /// With this key, the body begins with the request's own key and its listener's name. Earlier releases refuse it. They
  /// would ignore a new field, and answer with the addresses of another listener.
  private static let namedListenerAPI: Int32 = -2

  init(_ header: RequestHeader, body: ByteBuffer, from caller: Caller, on listener: String) {
    self.init(
      api: Int32(header.api), version: Int32(header.version), correlation: header.correlation, body: body,
      subject: caller.user ?? "", certificateSubject: caller.identity?.certificateSubject,
      isAdmin: caller.identity?.profile == .admin, address: caller.address,
      isExternal: listener == KafkaListener.externalName)
    javaSubject = caller.identity?.javaSubject
    guard listener != impliedListener else { return }
    api = Self.namedListenerAPI
    self.body = ByteBuffer(integer: header.api)
    self.body.writeInteger(Int16(listener.utf8.count))
    self.body.writeString(listener)
    self.body.writeImmutableBuffer(body)
  }

  private var impliedListener: String { isExternal ? KafkaListener.externalName : KafkaListener.defaultName }

  /// The request as the client sent it, and the listener that it came to. It is nil if those are malformed.
  var contents: (api: Int32, body: ByteBuffer, listener: String)? {
    guard api == Self.namedListenerAPI else { return (api, body, impliedListener) }
    var rest = body
    guard let api = rest.readInteger(as: Int16.self), let length = rest.readInteger(as: UInt16.self),
      let listener = rest.readString(length: Int(length))
    else { return nil }
    return (Int32(api), rest.slice(), listener)
  }

  var caller: Caller {
    var identity = Identity(subject: Subject(subject), profile: isAdmin ? .admin : .client)
    identity?.certificateSubject = certificateSubject
    identity?.javaSubject = javaSubject
    return Caller(identity: identity, address: address)
  }
}

package enum ForwardingOutcome: Sendable {
  /// With the whole frame for the client.
  case answered(ByteBuffer)
  /// The request certainly did not reach the leader, or that is a release without forwarding.
  case notServed
  /// The leader may have served it.
  case unknown
}

package enum ForwardingRefusal: Error {
  case notFromMember
  case invalid(String)
}

extension KafkaHandlers {
  /// - Parameter serveHere: runs on the leader. It also runs if the leader did not serve the request; the client then gets
  ///   NOT_CONTROLLER.
  func forward(_ call: KafkaCall, _ body: ByteBuffer, orElse serveHere: @escaping () -> Void) {
    let status = broker.cluster.nodeStatus
    guard let forwarder, let leader = status.leader, leader.peer != status.peer else { return serveHere() }
    let request = ForwardedRequest(call.header, body: body, from: call.caller, on: call.session.listener.name)
    forwarder.forward(request, to: status.reached[leader.peer] ?? leader.address) { outcome in
      switch outcome {
      // The leader would have closed the connection.
      case .answered(let frame) where frame.readableBytes == 0: call.finish(.init(closes: true))
      case .answered(let frame): call.finish(.init(parts: [frame]))
      // Any error code would claim that nothing was done.
      case .unknown: call.finish(.init(closes: true))
      case .notServed: if !call.isEnded { serveHere() }
      }
    }
  }

  /// The leader's side of ``KafkaForwarder``.
  ///
  /// - Parameter completion: gets the whole frame for the client.
  package func serve(
    _ request: ForwardedRequest, forwardedBy member: Caller, completion: @escaping (ByteBuffer) -> Void
  ) throws(ForwardingRefusal) {
    // A request names its own caller.
    guard !broker.gate.hasAccessRules || member.identity?.profile == .node else { throw .notFromMember }
    if request.isRollCall {
      guard let call: RollCall = try? RollCall.decode(request.body) else {
        throw .invalid("the roll call is malformed")
      }
      return completion(RollCall.encode(consumerMoves.value.guests.answer(call, at: environment.now)))
    }
    guard let contents = request.contents else { throw .invalid("the name of the listener is malformed") }
    guard let api = Int16(exactly: contents.api).flatMap(KafkaAPI.init), RequestTable[api].route == .leader,
      let version = Int16(exactly: request.version), api.versions.contains(version)
    else { throw .invalid("version \(request.version) of Kafka's API \(contents.api) cannot be forwarded") }
    let client = request.caller.identity.map { Principal(identity: $0) }
    let listener = listener(named: contents.listener) ?? ServedListener(absent: contents.listener)
    let call = KafkaCall(
      header: RequestHeader(api: api, version: version, correlation: request.correlation),
      session: KafkaSession(number: 0, listener: listener, security: listener.settings.security) { client },
      address: request.address,
      eventLoop: environment.eventLoop, began: environment.now, longWork: broker.longWork, onHandOver: {},
      onAnswer: { completion(($0.parts ?? []).joined()) })
    // Not routed again: if leadership has moved meanwhile, the client gets NOT_CONTROLLER.
    do throws(MalformedFields) { try dispatch(api, call, contents.body) } catch {
      throw .invalid("\(api.name) is malformed: \(error)")
    }
  }
}
