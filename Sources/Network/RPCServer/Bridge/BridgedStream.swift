import NIOCore
import Tracing

/// Takes the actions of a ``BridgedStream``, on the handlers' event loop.
protocol BridgeCounterpart: AnyObject {
  func take(_ action: LoopBridge.Action)
}

/// Stands in for the HTTP/2 stream of a call; see ``LoopBridge``. Confined to the handlers' event loop; the other loop only holds it as an
/// address.
final class BridgedStream: CallStream, @unchecked Sendable {  // Only the handlers' loop touches its state.
  private let context: RPCCallContext
  private let span: (any Span)?
  private let counterpart: any BridgeCounterpart
  private let eventLoop: any EventLoop
  /// The most bytes that the handler may send to a call that is not writable.
  private let maximumBufferedBytes: Int
  private var call: RPCCall?
  private var handler: (any RPCCallHandler)?
  private(set) var isEnded = false
  private var isSettled = false

  /// The request messages that have not been delivered yet.
  private var messages = CircularBuffer<ByteBuffer>(initialCapacity: 2)
  private var isEndPending = false
  private var isPaused = false
  private var isDelivering = false
  private var owedCredit = 0
  /// The response bytes for which no flow-control credit has come back yet.
  private var uncreditedBytes = 0
  private(set) var bufferedBytes = 0

  init(
    _ context: RPCCallContext, span: (any Span)?, to counterpart: any BridgeCounterpart, on eventLoop: any EventLoop,
    maximumBufferedBytes: Int
  ) {
    self.context = context
    self.span = span
    self.counterpart = counterpart
    self.eventLoop = eventLoop
    self.maximumBufferedBytes = maximumBufferedBytes
  }

  // MARK: What the connection says

  func handle(_ event: LoopBridge.Event) {
    guard !isEnded else { return }
    switch event {
    case .opened:
      let call = RPCCall(context: context, span: span, eventLoop: eventLoop, stream: self)
      self.call = call
      let handler = context.method.makeHandler(call)
      if !isEnded { self.handler = handler }
    case .message(let message):
      messages.append(message)
      deliver()
    case .end:
      isEndPending = true
      deliver()
    case .credit(let bytes): changeUncredited(by: -bytes)
    case .draining:
      handler?.serverIsDraining()
      call?.onDrain?()
    case .cancelled(let reason):
      isEnded = true
      handler?.cancelled(reason)
      call?.onCancel?(reason)
      release()
    }
  }

  private func deliver() {
    // A handler may resume reading from within `receive`.
    guard !isDelivering else { return }
    isDelivering = true
    defer { isDelivering = false }
    while !isPaused, let handler, let message = messages.popFirst() {
      owedCredit += BridgeWindow.cost(of: message)
      call.withCurrentSpan { handler.receive(message) }
    }
    if owedCredit >= BridgeWindow.step { post(.credit(exchange(&owedCredit, with: 0))) }
    guard isEndPending, !isPaused else { return }
    isEndPending = false
    call.withCurrentSpan { handler?.receiveEnd() }
  }

  private func changeUncredited(by bytes: Int) {
    let wasWritable = isWritable
    uncreditedBytes += bytes
    if isWritable { bufferedBytes = 0 }
    guard isWritable != wasWritable, !isEnded else { return }
    handler?.writabilityChanged()
    call?.onWritabilityChange?()
  }

  /// The handler, the call and this hold each other.
  private func release() {
    call?.releaseCallbacks()
    (call, handler) = (nil, nil)
    messages.removeAll(keepingCapacity: true)
  }

  // MARK: What the handler says

  var isWritable: Bool { uncreditedBytes < BridgeWindow.limit }

  func sendInitialMetadata(_ metadata: RPCMetadata) { post(.metadata(metadata)) }

  func send(_ message: ByteBuffer) {
    guard bufferedBytes <= maximumBufferedBytes else {
      let status = RPCStatus(.resourceExhausted, "\(bufferedBytes) bytes are waiting for a client that does not read")
      post(.finish(status, trailers: nil))
      return handle(.cancelled(.failed(status)))
    }
    if !isWritable { bufferedBytes += MessageFramer.prefixBytes + message.readableBytes }
    post(.message(message))
    changeUncredited(by: BridgeWindow.cost(of: message))
  }

  func send(capacity: Int, _ write: (inout ByteBuffer) -> Void) {
    var message = ByteBufferAllocator().buffer(capacity: capacity)
    write(&message)
    send(message)
  }

  func finish(_ status: RPCStatus, trailers: RPCMetadata?) {
    post(.finish(status, trailers: trailers))
    isEnded = true
    release()
  }

  func pauseReading() { isPaused = true }

  func resumeReading() {
    isPaused = false
    deliver()
  }

  func settleConnection() {
    if !isSettled { post(.settle) }
    isSettled = true
  }

  func unsettleConnection() {
    isSettled = false
    post(.unsettle)
  }

  func log(_ message: String) { post(.log(message)) }

  private func post(_ action: LoopBridge.Action) {
    if !isEnded { counterpart.take(action) }
  }
}
