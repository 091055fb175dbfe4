import NIOCore

extension RPCCall {
  /// This is far below the time for which proxies wait for headers, and enough for a client to send its first message.
  static let idleHeadersDelay = TimeAmount.seconds(1)

  /// Sends the headers of a stream that has nothing else to send. Without them, nginx counts the server as failed.
  ///
  /// Headers end a client's automatic retries (gRFC A6), so they must not overtake a refusal.
  ///
  /// - Parameter isIdle: returns false while the handler is still deciding whether to refuse the call.
  package func sendHeaders(when isIdle: @escaping () -> Bool) {
    // The timer is left to expire, because NIO looks through all timers to cancel one.
    eventLoop.assumeIsolated().scheduleTask(in: Self.idleHeadersDelay) { [weak self] in
      guard let self, !isEnded, !hasSentHeaders else { return }
      if isIdle() { sendInitialMetadata(RPCMetadata()) } else { sendHeaders(when: isIdle) }
    }
  }
}
