package import NIOCore

/// Identifies the caller by the metadata of a call. It runs before the interceptors, on the call's event loop, and the call waits for it.
///
/// - Returns: nil if the identity of the connection counts. The future belongs to that event loop, and does not fail.
package typealias RPCAuthenticator =
  @Sendable (RPCMetadata, RPCPeer, any EventLoop) -> EventLoopFuture<Result<RPCLogin, RPCStatus>>?

/// The caller of one call, for a limited time.
package struct RPCLogin: Sendable {
  /// Becomes the call's ``RPCPeer/identity``.
  let identity: any Sendable
  let end: NIODeadline
  /// For a call that is still open then.
  let statusAtEnd: RPCStatus

  package init(identity: any Sendable, end: NIODeadline, statusAtEnd: RPCStatus) {
    (self.identity, self.end, self.statusAtEnd) = (identity, end, statusAtEnd)
  }
}

extension RPCCallContext {
  func of(_ login: RPCLogin) -> RPCCallContext {
    RPCCallContext(
      method: method, metadata: metadata, deadline: deadline,
      peer: RPCPeer(remoteAddress: peer.remoteAddress, certificate: peer.certificate, identity: login.identity),
      traceParent: traceParent, traceState: traceState)
  }
}
