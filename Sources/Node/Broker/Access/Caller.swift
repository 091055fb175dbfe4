package import Authorization
package import NIOCore

/// The sender of a request. It is made once for each connection or call.
package struct Caller: Sendable {
  /// nil: it has shown neither a certificate nor a password.
  package var identity: Identity?
  package var address: SocketAddress?
  /// The host by which it reached this node, which decides the addresses that it is told.
  package var authority: String?
  /// When the token of an HTTP request expires. Streams of the other protocols are ended by their connections.
  package var loginEnd: NIODeadline?
  /// A Kafka client's self-reported ID, to which quotas may apply.
  package var clientID: String?

  package init(identity: Identity?, address: SocketAddress?, authority: String? = nil, clientID: String? = nil) {
    self.identity = identity
    self.address = address
    self.authority = authority
    self.clientID = clientID
  }

  /// The name that limits and shares go by.
  package var user: String? { identity?.subject.text }
}
