package import NIOCore
package import NIOSSL
package import Tracing

/// One call, for its handler. Confined to its event loop; `handle` is for everybody else.
///
/// After a cancellation everything sent is dropped; after `finish` sending is a bug and stops the process.
package final class RPCCall {
  package let context: RPCCallContext
  package let eventLoop: any EventLoop
  private let stream: any CallStream
  /// `nil` if the call is not being traced. It ends with the call.
  package let span: (any Span)?

  /// Called once if the call ends without `finish`.
  package var onCancel: ((RPCCancellation) -> Void)?
  /// Called when `isWritable` changes.
  package var onWritabilityChange: (() -> Void)?
  /// Called when the server is about to go; an endless call should finish with UNAVAILABLE.
  package var onDrain: (() -> Void)?
  private(set) var hasSentHeaders = false
  /// This is no closure, which each call would have to allocate.
  package var review: (reviewer: any RPCStatusReviewer, token: Int)?
  private var isUnderReview = false

  init(context: RPCCallContext, span: (any Span)?, eventLoop: any EventLoop, stream: any CallStream) {
    self.context = context
    self.span = span
    self.eventLoop = eventLoop
    self.stream = stream
  }

  package var method: RPCMethod { context.method }
  package var metadata: RPCMetadata { context.metadata }
  package var deadline: NIODeadline? { context.deadline }
  package var peer: RPCPeer { context.peer }
  /// The server as the client names it; see ``RPCCallContext/authority``.
  package var authority: String? { context.authority }

  /// Whether the handler has finished the call or it was cancelled.
  package var isEnded: Bool { isUnderReview || stream.isEnded }

  /// Whether the client keeps up. A handler of a stream should stop sending until it does; one that goes on is stopped
  /// with RESOURCE_EXHAUSTED once `Configuration.maximumBufferedResponseBytes` wait.
  package var isWritable: Bool { stream.isWritable }

  /// Bytes sent since the client last kept up; 0 while writable.
  package var bufferedBytes: Int { stream.bufferedBytes }

  /// Sends initial metadata ahead of the first message. At most once, and before any `send`.
  package func sendInitialMetadata(_ metadata: RPCMetadata) {
    hasSentHeaders = true
    stream.sendInitialMetadata(metadata)
  }

  package func send(_ message: ByteBuffer) {
    hasSentHeaders = true
    stream.send(message)
  }

  /// Sends the message that `write` appends to a buffer which already has space for the prefix: no copy is made.
  /// `capacity` is the expected size in bytes.
  package func send(capacity: Int, _ write: (inout ByteBuffer) -> Void) {
    hasSentHeaders = true
    stream.send(capacity: capacity, write)
  }

  package func finish(_ status: RPCStatus, trailers: RPCMetadata? = nil) {
    guard !isUnderReview else { return }
    guard let (reviewer, token) = review, reviewer.holdsBack(status), !stream.isEnded else {
      return stream.finish(status, trailers: trailers)
    }
    isUnderReview = true
    releaseCallbacks()
    stream.pauseReading()
    reviewer.review(status, of: self, token: token) { [stream] in
      if !stream.isEnded { stream.finish($0, trailers: trailers) }
    }
  }

  /// One message and OK: the answer of a unary call.
  package func respond(_ message: ByteBuffer, trailers: RPCMetadata? = nil) {
    stream.send(message)
    stream.finish(.ok, trailers: trailers)
  }

  /// Delivers no more messages until `resumeReading`. The client runs into HTTP/2's flow control: at most the window
  /// and one message are held here.
  package func pauseReading() { stream.pauseReading() }

  package func resumeReading() { stream.resumeReading() }

  /// Marks the connection as relying on a role that only this server has now, such as leader.
  package func settleConnection() { stream.settleConnection() }

  /// That role has moved. A client may never look for it while its connection works, so a marked connection takes no more calls
  /// and the client has to reconnect. Open calls continue.
  package func unsettleConnection() { stream.unsettleConnection() }

  /// For other threads and async code.
  package var handle: Handle { Handle(call: NIOLoopBound(self, eventLoop: eventLoop), eventLoop: eventLoop) }

  func log(_ message: String) { stream.log(message) }

  /// For the end of the call: what they hold may hold the call.
  func releaseCallbacks() { (onCancel, onWritabilityChange, onDrain) = (nil, nil, nil) }
}

/// The stream that performs an ``RPCCall``'s operations: its HTTP/2 stream, or a proxy for one on another event loop.
protocol CallStream: AnyObject {
  var isEnded: Bool { get }
  var isWritable: Bool { get }
  var bufferedBytes: Int { get }

  func sendInitialMetadata(_ metadata: RPCMetadata)
  func send(_ message: ByteBuffer)
  func send(capacity: Int, _ write: (inout ByteBuffer) -> Void)
  func finish(_ status: RPCStatus, trailers: RPCMetadata?)
  func pauseReading()
  func resumeReading()
  func settleConnection()
  func unsettleConnection()
  func log(_ message: String)
}

extension RPCCall {
  /// A call as seen from anywhere. Everything hops to the event loop, in order; a call that has ended drops it.
  package struct Handle: Sendable {
    let call: NIOLoopBound<RPCCall>
    package let eventLoop: any EventLoop

    /// Runs `body` on the event loop, unless the call has ended by then.
    package func execute(_ body: @escaping @Sendable (RPCCall) -> Void) {
      let call = call
      eventLoop.execute { if !call.value.isEnded { body(call.value) } }
    }

    package func send(_ message: ByteBuffer) { execute { $0.send(message) } }

    package func finish(_ status: RPCStatus, trailers: RPCMetadata? = nil) {
      execute { $0.finish(status, trailers: trailers) }
    }

    package func respond(_ message: ByteBuffer) { execute { $0.respond(message) } }

    func log(_ message: String) {
      let call = call
      eventLoop.execute { call.value.log(message) }
    }
  }
}

/// The information about a call that is available before its first message. Interceptors base their decisions on it.
package struct RPCCallContext: Sendable {
  package let method: RPCMethod
  package let metadata: RPCMetadata
  /// From `grpc-timeout`.
  package let deadline: NIODeadline?
  package let peer: RPCPeer
  /// `traceparent` and `tracestate`, for an ``RPCTracer``.
  package let traceParent: String?
  package let traceState: String?

  /// The server as the client names it, `HOST` or `HOST:PORT`. It is the client's word: good for telling it addresses that it
  /// can reach, and for nothing that needs trust.
  package var authority: String? { metadata.authority }
}

/// Who is at the other end of a connection.
package struct RPCPeer: Sendable {
  package let remoteAddress: SocketAddress?

  /// The leaf certificate that TLS has verified, if the peer showed one.
  package let certificate: NIOSSLCertificate?

  /// Who that is to whoever attached the connection; interceptors know its type.
  package let identity: (any Sendable)?

  package init(remoteAddress: SocketAddress?, certificate: NIOSSLCertificate?, identity: (any Sendable)? = nil) {
    self.remoteAddress = remoteAddress
    self.certificate = certificate
    self.identity = identity
  }
}

extension RPCCall? {
  /// Makes the call's span, if it is traced, the current one during `body`.
  func withCurrentSpan(_ body: () -> Void) {
    guard let span = self?.span else { return body() }
    ServiceContext.withValue(span.context, operation: body)
  }
}
