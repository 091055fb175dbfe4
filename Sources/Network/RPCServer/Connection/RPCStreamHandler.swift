import Compression
import Logging
import NIOCore
import NIOHPACK
import NIOHTTP2
import Tracing

/// One HTTP/2 stream: steps `CallStateMachine` and carries out what it says.
///
/// No channel of its own: NIO's stream channels, each with a pipeline, a buffer and a window of its own, cost as much as
/// the rest of a call.
final class RPCStreamHandler: CallStream {
  let connection: RPCConnectionHandler
  let streamID: HTTP2StreamID
  var machine = CallStateMachine()
  /// Whether HTTP/2 still knows the stream; what is written to one that it does not know is dropped.
  private(set) var isOpen = true

  // The request.
  private var head: RequestHead?
  private var framer: MessageFramer
  private var call: RPCCall?
  private var handler: (any RPCCallHandler)?
  private var isPaused = false
  /// Whether compressed messages wait for the server's pacer.
  private var awaitsPacer = false
  private var isDelivering = false
  private var isEndPending = false
  /// When the call has to be over; `nil` for one that may take its time, and when it is over.
  private(set) var deadline: NIODeadline?
  /// Set if that is the end of the call's login.
  private var statusAtDeadline: RPCStatus?
  /// Bytes of a message that is not whole yet, as the connection has counted them.
  private var partialBytes = 0
  /// When that message began; `nil` while there is none, or the handler does not read.
  private(set) var partialSince: NIODeadline?
  /// The number of bytes that the client may still send; `nil` once it has ended the request.
  private var receiveWindow: Int?
  /// Bytes of the message of a call that takes one, which its handler keeps until the request ends.
  private var keptBytes = 0

  // The response; see RPCStreamHandler+Response.swift.
  var initialMetadata: RPCMetadata?
  var compressesResponse = false
  /// Small messages on their way into one DATA frame.
  var pendingData = ByteBuffer()
  /// Bytes of messages that wait here or for HTTP/2's windows.
  var unwrittenBytes = 0
  private(set) var isWritable: Bool
  var bufferedBytes = 0
  private var isBelowWatermark = true
  private var isFlushPending = false

  // For the server's memory; see RPCConnectionHandler+Memory.swift.
  var countedBytes = 0
  var largestUnwrittenBytes = 0
  var requestBytes: Int { framer.bufferedBytes + keptBytes }

  // For the observer.
  private var startTime: NIODeadline?

  init(connection: RPCConnectionHandler, streamID: HTTP2StreamID) {
    self.connection = connection
    self.streamID = streamID
    isWritable = connection.isWritable
    framer = MessageFramer(maximumMessageBytes: connection.environment.configuration.maximumReceiveMessageBytes)
  }

  var environment: RPCServerEnvironment { connection.environment }
  var method: RPCMethod? { call?.method }
  var isEnded: Bool { !machine.deliversRequest }

  // MARK: What the connection says

  func receive(_ payload: HTTP2Frame.FramePayload) {
    switch payload {
    case .headers(let frame):
      switch machine.receiveHeaders(endStream: frame.endStream) {
      // The client may send it again elsewhere: nothing has been done (RFC 9113, 8.7).
      case .open where connection.refusesCalls: reset(.refusedStream)
      case .open:
        if isWellFormed(frame.headers, HeaderBlock.validateRequest) {
          open(frame.headers, endStream: frame.endStream)
        }
      case .end:
        if isWellFormed(frame.headers, HeaderBlock.validateTrailers) { requestEnded() }
      case .ignore: break
      case .reset: reset(.protocolError)
      }
    case .data(let frame):
      switch machine.receiveData(endStream: frame.endStream) {
      case .deliver:
        if case .byteBuffer(let bytes) = frame.data { framer.append(bytes) }
        if frame.endStream { isEndPending = true }
        deliver()
      case .ignore: break
      case .reset: reset(.protocolError)
      }
    default:
      break
    }
    countMemory()
  }

  /// Frees what has come of the request, for a connection that is about to close.
  func dropRequest() {
    if requestBytes > 0, !isDelivering { connectionIsLost() }
  }

  /// Resets the stream if not.
  private func isWellFormed(
    _ headers: HPACKHeaders, _ validate: (HPACKHeaders) throws(HeaderBlock.Malformed) -> Void
  ) -> Bool {
    do throws(HeaderBlock.Malformed) {
      try validate(headers)
      return true
    } catch {
      environment.logger.debug("stream reset: malformed headers: \(error)")
      reset(.protocolError)
      return false
    }
  }

  /// HTTP/2 is through with the stream; `code` is that of a reset.
  func closed(_ code: HTTP2ErrorCode?) {
    streamIsGone(code.map { .clientReset(code: $0.networkCode) } ?? .connectionLost)
  }

  func connectionIsLost() { streamIsGone(.connectionLost) }

  /// Half of the window is replenished at once, and none of it while the handler does not want more.
  func receiveWindowChanged(to size: Int) {
    receiveWindow = size
    replenishWindow()
  }

  /// The windows of all streams have grown, or shrunk, with our settings.
  func receiveWindowChanged(by delta: Int) { receiveWindow = receiveWindow.map { $0 + delta } }

  private func replenishWindow() {
    guard !isPaused, !awaitsPacer, isOpen, let receiveWindow, receiveWindow <= connection.streamWindow / 2 else {
      return
    }
    self.receiveWindow = nil  // Told anew once the frame is written.
    write(.windowUpdate(windowSizeIncrement: connection.streamWindow - receiveWindow))
    flushSoon()
  }

  // MARK: Writing

  func write(_ payload: HTTP2Frame.FramePayload, promise: EventLoopPromise<Void>? = nil) {
    guard isOpen else {
      promise?.fail(ChannelError.ioOnClosedChannel)
      return
    }
    connection.write(HTTP2Frame(streamID: streamID, payload: payload), promise: promise)
  }

  func flushSoon() {
    guard !isFlushPending else { return }
    isFlushPending = true
    connection.flushLater(self)
  }

  /// Called by the connection, which flushes all that its calls have written.
  func willFlush() {
    isFlushPending = false
    writePendingData()
  }

  /// Messages were handed to HTTP/2's handler, which may have to hold them back.
  func accepted(bytes: Int) {
    unwrittenBytes += bytes
    largestUnwrittenBytes = max(largestUnwrittenBytes, bytes)
    countMemory()
    guard isBelowWatermark, unwrittenBytes > environment.configuration.responseHighWatermarkBytes else { return }
    isBelowWatermark = false
    updateWritability()
  }

  /// Returns whether `updateWritability` is due, which must not be called from here: a frame is half written.
  func wrote(bytes: Int) -> Bool {
    unwrittenBytes -= bytes
    countMemory(sent: bytes)
    guard !isBelowWatermark, unwrittenBytes < environment.configuration.responseHighWatermarkBytes / 2 else {
      return false
    }
    isBelowWatermark = true
    return true
  }

  func updateWritability() {
    let isWritable = isBelowWatermark && connection.isWritable
    guard isWritable != self.isWritable else { return }
    self.isWritable = isWritable
    if isWritable { releaseBufferedBytes() }
    guard !isEnded else { return }
    handler?.writabilityChanged()
    call?.onWritabilityChange?()
  }

  // MARK: The life of the call

  private func open(_ headers: HPACKHeaders, endStream: Bool) {
    if environment.observer != nil { startTime = .now() }
    let head: RequestHead
    do throws(RequestHead.Rejection) {
      head = try RequestHead(headers)
    } catch {
      return reject(error)
    }
    self.head = head
    guard let method = environment.router.method(at: head.path) else {
      environment.observer?.callStarted(nil)
      return fail(RPCStatus(.unimplemented, "unknown method \(head.path)"))
    }
    environment.observer?.callStarted(method)
    if let bytes = environment.configuration.largerMessageBytes[method.path] {
      framer.maximumMessageBytes = max(framer.maximumMessageBytes, bytes)
    }
    compressesResponse =
      head.encoding == .gzip && head.acceptsGzip && environment.configuration.minimumBytesToCompress != nil
    let deadline = head.timeout.map { connection.eventLoop.now + $0 }
    let callContext = RPCCallContext(
      method: method, metadata: RPCMetadata(received: headers), deadline: deadline, peer: connection.peer,
      traceParent: head.traceParent, traceState: head.traceState)
    let call = RPCCall(
      context: callContext, span: environment.tracer?(callContext), eventLoop: connection.eventLoop, stream: self)
    self.call = call
    let maximumMetadataBytes = environment.configuration.maximumMetadataBytes
    guard head.bytes <= maximumMetadataBytes else {
      return fail(
        RPCStatus(
          .resourceExhausted,
          "the call's metadata has \(head.bytes) bytes, as HPACK counts them; \(maximumMetadataBytes) are allowed"))
    }
    if let login = environment.authenticator?(callContext.metadata, callContext.peer, connection.eventLoop) {
      wait(for: login, call)
    } else {
      begin(call)
    }
    if let deadline { limit(to: deadline, nil) }
    if endStream, !isEnded { requestEnded() }
  }

  /// The request stays unread meanwhile, within the stream's window.
  private func wait(for login: EventLoopFuture<Result<RPCLogin, RPCStatus>>, _ anonymous: RPCCall) {
    let wasDraining = connection.areCallsTold
    pauseReading()
    login.assumeIsolated().whenSuccess { [self] result in
      guard !isEnded else { return }
      // Its handler would not learn of it.
      guard connection.areCallsTold == wasDraining else { return terminate() }
      switch result {
      case .failure(let refusal): fail(refusal)
      case .success(let login):
        connection.hadLogin = true
        let call = RPCCall(
          context: anonymous.context.of(login), span: anonymous.span, eventLoop: connection.eventLoop, stream: self)
        self.call = call
        begin(call, resuming: true)
        limit(to: login.end, login.statusAtEnd)
      }
    }
  }

  private func begin(_ call: RPCCall, resuming: Bool = false) {
    connection.memory.peer = call.peer
    guard let preparation = environment.preparer?(call.context) else { return admit(call, resuming: resuming) }
    let wasDraining = connection.areCallsTold
    pauseReading()
    preparation.hop(to: connection.eventLoop).assumeIsolated().whenSuccess { [weak self] refusal in
      guard let self, !isEnded, let call = self.call else { return }
      guard connection.areCallsTold == wasDraining else { return terminate() }
      if let refusal { fail(refusal) } else { admit(call, resuming: true) }
    }
  }

  private func admit(_ call: RPCCall, resuming: Bool) {
    for interceptor in environment.interceptors {
      if let refusal = interceptor(call.context) { return fail(refusal) }
    }
    if let refusal = connection.admit?(call.context.peer) { return fail(refusal) }
    guard connection.bridge?.isFull != true else {
      return fail(RPCStatus(.unavailable, "too many requests of this connection are waiting; try again later"))
    }
    // Before the handler is made, which may pause on its own account.
    if resuming { isPaused = false }
    handler = connection.bridge?.makeHandler(call) ?? call.method.makeHandler(call)
    guard resuming else { return }
    deliver()
    replenishWindow()
  }

  /// - Parameter status: with which the call ends at that time; nil: DEADLINE_EXCEEDED.
  private func limit(to time: NIODeadline, _ status: RPCStatus?) {
    guard !isEnded, time < deadline ?? .distantFuture else { return }
    (deadline, statusAtDeadline) = (time, status)
    connection.deadlineAdded(time)
  }

  func deadlinePassed() {
    if let statusAtDeadline { return fail(statusAtDeadline) }
    end(RPCStatus(.deadlineExceeded, "the call's deadline has passed"), .deadlineExceeded)
  }

  private func reject(_ rejection: RequestHead.Rejection) {
    environment.observer?.callStarted(nil)
    switch rejection {
    case .http(let status, let headers):
      endWithoutHandler(ResponseHeaders.http(status: status, headers: headers), code: .unknown)
    case .status(let status):
      endWithoutHandler(ResponseHeaders.trailersOnly(status, metadata: nil), code: status.code)
    case .unsupportedEncoding(let status):
      endWithoutHandler(
        ResponseHeaders.trailersOnly(status, metadata: nil, listsEncodings: true), code: status.code)
    }
  }

  private func endWithoutHandler(_ headers: HPACKHeaders, code: RPCStatus.Code) {
    guard case .trailersOnly(let resetsRequest) = machine.fail() else {
      preconditionFailure("a request was rejected after its answer had begun (\(machine))")
    }
    ended(code)
    writeLast(headers, resetsRequest: resetsRequest)
  }

  /// Ends the call with `status` because of what the client did, or did not do.
  func fail(_ status: RPCStatus) { end(status, .failed(status)) }

  func terminate() {
    end(RPCStatus(.unavailable, "the server is shutting down"), .serverShuttingDown)
  }

  func connectionIsDraining() {
    guard !isEnded else { return }
    handler?.serverIsDraining()
    call?.onDrain?()
  }

  private func end(_ status: RPCStatus, _ reason: RPCCancellation) {
    let action = machine.fail()
    guard action != .drop else { return }
    cancelHandler(reason)
    ended(status.code)
    writeStatus(status, trailers: nil, action)
  }

  private func streamIsGone(_ reason: RPCCancellation) {
    guard isOpen else { return }
    if machine.lose() {
      cancelHandler(reason)
      ended(.cancelled)
    }
    isOpen = false
    connection.callClosed(self)
    clearRequest()
    releaseBufferedBytes()
    countMemory()
    pendingData = ByteBuffer()
    call = nil
    handler = nil
  }

  private func cancelHandler(_ reason: RPCCancellation) {
    handler?.cancelled(reason)
    call?.onCancel?(reason)
  }

  /// The call is over, whichever way.
  func ended(_ code: RPCStatus.Code) {
    deadline = nil
    clearRequest()
    if let observer = environment.observer, let startTime {
      let duration = .now() - startTime
      call.withCurrentSpan { observer.callFinished(method, code: code, duration: duration) }
    }
    call?.span?.end(with: code)
    // The handler, the call and what they hold of each other would be a cycle.
    handler = nil
    call?.releaseCallbacks()
    // The client may be sending still: its frames are read and dropped.
    resumeReading()
  }

  func reset(_ code: HTTP2ErrorCode) {
    if machine.lose() {
      cancelHandler(.failed(RPCStatus(.internal, "the stream was reset with \(code)")))
      ended(.internal)
    }
    // Discard data that is waiting for a frame: it would be sent after the reset.
    pendingData = ByteBuffer()
    write(.rstStream(code))
    flushSoon()
    // A call that crosses our GOAWAY is not the client's fault.
    if code != .refusedStream { connection.abuse.streamFailed() }
  }

  func settleConnection() { connection.isSettled = true }

  func unsettleConnection() { connection.unsettle() }

  func log(_ message: String) { environment.logger.error("\(message)") }

  // MARK: Delivering the request

  func pauseReading() {
    isPaused = !isEnded
    partialSince = nil
  }

  func resumeReading() {
    guard isPaused else { return }
    isPaused = false
    deliver()
    replenishWindow()
  }

  private func requestEnded() {
    isEndPending = true
    deliver()
  }

  /// - Parameter hasTurn: the pacer has called, so one message is delivered whatever it says.
  private func deliver(hasTurn: Bool = false) {
    // A handler may resume reading from within `receive`.
    guard !isDelivering, !awaitsPacer else { return }
    var hasTurn = hasTurn
    isDelivering = true
    defer {
      isDelivering = false
      countMemory()
    }
    do throws(RPCStatus) {
      while !isPaused, !isEnded {
        // A few kilobytes may expand to megabytes, and one read may bring dozens of them.
        if !exchange(&hasTurn, with: false), framer.isNextCompressed, let pacer = environment.pacer, !pacer.hasTime {
          return wait(for: pacer)
        }
        guard let message = try framer.next() else { break }
        partialSince = nil
        let payload = message.isCompressed ? try decompress(message.payload) : message.payload
        if let observer = environment.observer, let method {
          observer.messageReceived(method, bytes: payload.readableBytes)
        }
        if method?.kind != .bidiStream { keptBytes = payload.readableBytes }
        call.withCurrentSpan { handler?.receive(payload) }
      }
      guard !isPaused, !isEnded else { return }
      if framer.bufferedBytes > 0 || partialBytes > 0 { try countPartialMessage() }
      guard isEndPending else { return }
      isEndPending = false
      if framer.hasPartialMessage { throw RPCStatus(.internal, "the request ended within a message") }
      keptBytes = 0
      call.withCurrentSpan { handler?.receiveEnd() }
    } catch {
      fail(error)
    }
  }

  private func wait(for pacer: any RPCPacer) {
    (awaitsPacer, partialSince) = (true, nil)
    pacer.schedule(for: call?.peer ?? connection.peer) { [self] in
      awaitsPacer = false
      deliver(hasTurn: true)
      replenishWindow()
    }
  }

  private func countPartialMessage() throws(RPCStatus) {
    framer.compact()
    let change = framer.bufferedBytes - partialBytes
    partialBytes = framer.bufferedBytes
    if partialBytes == 0 { partialSince = nil } else if partialSince == nil { partialSince = connection.eventLoop.now }
    try connection.partialMessagesChanged(by: change)
  }

  /// Drops what is held of the request.
  private func clearRequest() {
    framer.clear()
    keptBytes = 0
    partialSince = nil
    connection.partialMessageBytes -= partialBytes
    partialBytes = 0
  }

  private func releaseBufferedBytes() {
    connection.bufferedResponseBytes -= bufferedBytes
    bufferedBytes = 0
  }

  private func decompress(_ payload: ByteBuffer) throws(RPCStatus) -> ByteBuffer {
    guard head?.encoding == .gzip else {
      throw RPCStatus(.internal, "a message is flagged as compressed, but grpc-encoding does not name a compression")
    }
    do throws(GzipError) {
      return try Gzip.decompress(payload, maximumBytes: framer.maximumMessageBytes)
    } catch {
      switch error {
      case .tooLarge: throw RPCStatus(.resourceExhausted, "the message is \(error)")
      case .invalid: throw RPCStatus(.internal, "the message is \(error)")
      }
    }
  }
}
