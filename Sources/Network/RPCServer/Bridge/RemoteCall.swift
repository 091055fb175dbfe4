package import NIOCore
import NIOHPACK
package import Tracing

/// Runs the handler of a call whose HTTP/2 stream is on another server. It is confined to one event loop.
///
/// The call is always writable, so it suits only methods whose responses are bounded by their requests. Response metadata is dropped.
package final class RemoteCall: BridgeCounterpart {
  package enum Output {
    case message(ByteBuffer)
    /// The handler has taken messages of this ``RemoteCall/cost(of:)``.
    case credit(Int)
    case log(String)
    /// This is the last output, also of a call that was cancelled.
    case finish(RPCStatus)
  }

  private let span: (any Span)?
  private let onOutput: (Output) -> Void
  private var stream: BridgedStream?

  package static func cost(of message: ByteBuffer) -> Int { BridgeWindow.cost(of: message) }

  package init(
    _ context: RPCCallContext, span: (any Span)?, on eventLoop: any EventLoop, onOutput: @escaping (Output) -> Void
  ) {
    self.span = span
    self.onOutput = onOutput
    stream = BridgedStream(context, span: span, to: self, on: eventLoop, maximumBufferedBytes: .max)
  }

  package func start() { stream?.handle(.opened) }

  package func receive(_ message: ByteBuffer) { stream?.handle(.message(message)) }

  package func receiveEnd() { stream?.handle(.end) }

  package func drain() { stream?.handle(.draining) }

  package func cancel() {
    stream?.handle(.cancelled(.connectionLost))
    finish(RPCStatus(.cancelled))
  }

  func take(_ action: LoopBridge.Action) {
    switch action {
    case .message(let message):
      onOutput(.message(message))
      stream?.handle(.credit(Self.cost(of: message)))
    case .credit(let bytes): onOutput(.credit(bytes))
    case .finish(let status, _): finish(status)
    case .log(let line): onOutput(.log(line))
    case .metadata, .settle, .unsettle: break
    }
  }

  private func finish(_ status: RPCStatus) {
    guard stream.take() != nil else { return }
    span?.end(with: status.code)
    onOutput(.finish(status))
  }
}

extension RPCCallContext {
  /// Describes a ``RemoteCall``.
  package init(
    method: RPCMethod, authority: String?, deadline: NIODeadline?, peer: RPCPeer, traceParent: String?,
    traceState: String?
  ) {
    self.init(
      method: method, metadata: RPCMetadata(received: authority.map { [":authority": $0] } ?? [:]), deadline: deadline,
      peer: peer, traceParent: traceParent, traceState: traceState)
  }
}
