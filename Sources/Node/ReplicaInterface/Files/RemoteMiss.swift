package import NIOCore

/// The records are being loaded from object storage.
package struct RemoteMiss: Error, Sendable {
  /// Succeeds when it is worth reading again. That read reports it if the load has failed.
  package let finished: EventLoopFuture<Void>

  package init(finished: EventLoopFuture<Void>) { self.finished = finished }
}
