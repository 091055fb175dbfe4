package import HummingbirdCore
package import Logging
package import NIOCore

/// Closes the connections that a server has accepted and will never serve.
///
/// Hummingbird sets a connection up when it is accepted, and queues it for a task. If the server is cancelled or its listener closes,
/// SwiftNIO drops that queue, and ends the process when the writer of an open connection is released.
package struct ClosedWhenDropped<Base: ServerChildChannel>: ServerChildChannel {
  package final class Value: ServerChildChannelValue {
    fileprivate let base: Base.Value

    package var channel: any Channel { base.channel }

    fileprivate init(_ base: Base.Value) { self.base = base }

    deinit {
      // Closing finishes the writer, which must live until then. A connection that was served is closed already.
      base.channel.eventLoop.execute { [base] in
        base.channel.closeFuture.whenComplete { _ in withExtendedLifetime(base) {} }
        base.channel.close(promise: nil)
      }
    }
  }

  fileprivate let base: Base

  package func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Value> {
    base.setup(channel: channel, logger: logger).map { Value($0) }
  }

  package func handle(value: Value, logger: Logger) async {
    await base.handle(value: value.base, logger: logger)
    withExtendedLifetime(value) {}
  }
}

extension HTTPServerBuilder {
  /// A server that can be stopped while connections wait. Every `Application` needs one: Hummingbird's default crashes then.
  package static func stoppable<Base: ServerChildChannel>(
    _ channel: @escaping @Sendable (@escaping HTTPChannelHandler.Responder) -> Base
  ) -> Self {
    Self { ClosedWhenDropped(base: channel($0)) }
  }

  /// The same for plain HTTP/1.1.
  package static var stoppableHTTP1: Self { stoppable { HTTP1Channel(responder: $0) } }
}
