import NIOCore
import Synchronization
import Tracing

/// Carries the calls of one connection to handlers on another event loop, and their answers back. Socket, TLS and HTTP/2 stay behind.
///
/// Each call has a ``BridgingHandler`` on the connection's loop and a ``BridgedStream`` on the handlers' loop. They share no state, and
/// tell each other what happens by events and actions.
final class LoopBridge: Sendable {
  /// From the connection to a handler.
  enum Event: Sendable {
    case opened
    case message(ByteBuffer)
    case end
    /// The client has space for so many more bytes.
    case credit(Int)
    case draining
    case cancelled(RPCCancellation)
  }

  /// From a handler to the connection.
  enum Action: Sendable {
    case metadata(RPCMetadata)
    case message(ByteBuffer)
    indirect case finish(RPCStatus, trailers: RPCMetadata?)
    /// The handler has taken so many bytes.
    case credit(Int)
    case settle
    case unsettle
    case log(String)
  }

  /// Windows bound each open call. This bounds calls that end, by their deadlines say, faster than the handlers' loop takes them.
  private static let maximumWaitingBytes = 64 << 20
  /// The size that a call is charged before its first message: the default limit on metadata.
  private static let callBytes = 16 << 10

  let events: Mailbox<(BridgedStream, Event)>
  let actions: Mailbox<(BridgingHandler, Action)>
  /// The most bytes that a handler may send to a call that is not writable.
  let maximumBufferedBytes: Int

  init(from connectionLoop: any EventLoop, to handlerLoop: any EventLoop, maximumBufferedBytes: Int) {
    self.maximumBufferedBytes = maximumBufferedBytes
    events = Mailbox(from: connectionLoop, to: handlerLoop) { for (stream, event) in $0 { stream.handle(event) } }
    actions = Mailbox(from: handlerLoop, to: connectionLoop) { for (handler, action) in $0 { handler.perform(action) } }
  }

  var isFull: Bool { events.waitingBytes >= Self.maximumWaitingBytes }

  func makeHandler(_ call: RPCCall) -> any RPCCallHandler {
    let handler = BridgingHandler(call, self)
    let stream = BridgedStream(
      call.context, span: call.span, to: handler, on: events.target, maximumBufferedBytes: maximumBufferedBytes)
    handler.stream = stream
    events.post((stream, .opened), bytes: Self.callBytes)
    return handler
  }
}

/// Takes what one event loop posts during a turn to another loop, in order and with one wake-up.
final class Mailbox<Item: Sendable>: Sendable {
  let target: any EventLoop
  private let source: any EventLoop
  private let deliver: @Sendable ([Item]) -> Void
  private let waiting = Mutex<(items: [Item], bytes: Int)>(([], 0))

  init(from source: any EventLoop, to target: any EventLoop, deliver: @escaping @Sendable ([Item]) -> Void) {
    (self.source, self.target, self.deliver) = (source, target, deliver)
  }

  var waitingBytes: Int { waiting.withLock { $0.bytes } }

  func post(_ item: Item, bytes: Int = 0) {
    let isFirst = waiting.withLock { waiting in
      waiting.items.append(item)
      waiting.bytes += bytes
      return waiting.items.count == 1
    }
    guard isFirst else { return }
    source.execute {
      self.target.execute { self.deliver(self.waiting.withLock { exchange(&$0, with: ([], 0)).items }) }
    }
  }
}

/// Flow control for one direction of a bridged call, in bytes.
enum BridgeWindow {
  /// A sender stops when so much is not credited. That is two reads of the socket; with answers it comes on top of the watermark.
  static let limit = 128 << 10
  /// Credit is given in steps of at least this, so that small calls need none.
  static let step = limit / 4

  /// With its place in the queues: empty messages are bounded too.
  static func cost(of message: ByteBuffer) -> Int { message.readableBytes + 64 }
}

/// Stands in for the handler of a call. Confined to the connection's event loop; the other loop only holds it as an address.
final class BridgingHandler: RPCCallHandler, @unchecked Sendable {  // Only the connection's loop touches its state.
  /// Both are nil once the call has ended, so that the connection's objects are released on their own loop.
  private var call: RPCCall?
  fileprivate var stream: BridgedStream?
  private let bridge: LoopBridge
  private var uncreditedBytes = 0
  private var owedCredit = 0

  fileprivate init(_ call: RPCCall, _ bridge: LoopBridge) { (self.call, self.bridge) = (call, bridge) }

  func receive(_ message: ByteBuffer) {
    let cost = BridgeWindow.cost(of: message)
    post(.message(message), bytes: cost)
    uncreditedBytes += cost
    if uncreditedBytes >= BridgeWindow.limit { call?.pauseReading() }
  }

  func receiveEnd() { post(.end) }

  func serverIsDraining() { post(.draining) }

  func writabilityChanged() { giveCredit() }

  func cancelled(_ reason: RPCCancellation) {
    post(.cancelled(reason))
    (call, stream) = (nil, nil)
  }

  fileprivate func perform(_ action: LoopBridge.Action) {
    guard let call else { return }
    switch action {
    case .metadata(let metadata): call.sendInitialMetadata(metadata)
    case .message(let message):
      call.send(message)
      owedCredit += BridgeWindow.cost(of: message)
      giveCredit()
    case .finish(let status, let trailers):
      (self.call, stream) = (nil, nil)
      call.finish(status, trailers: trailers)
    case .credit(let bytes):
      uncreditedBytes -= bytes
      if uncreditedBytes < BridgeWindow.limit { call.resumeReading() }
    case .settle: call.settleConnection()
    case .unsettle: call.unsettleConnection()
    case .log(let message): call.log(message)
    }
  }

  private func giveCredit() {
    guard owedCredit >= BridgeWindow.step, call?.isWritable == true else { return }
    post(.credit(exchange(&owedCredit, with: 0)))
  }

  private func post(_ event: LoopBridge.Event, bytes: Int = 0) {
    if let stream { bridge.events.post((stream, event), bytes: bytes) }
  }
}

extension BridgingHandler: BridgeCounterpart {
  func take(_ action: LoopBridge.Action) { bridge.actions.post((self, action)) }
}
