package import Authorization

/// The owner of a certificate or a password.
package struct Principal: Hashable, Sendable {
  /// Kafka's name for a client that has not logged in.
  package static let anonymousName = "ANONYMOUS"

  package var identity: Identity
  /// The `--node-name` if the principal is a node, and nil otherwise.
  package var nodeName: String?

  package init(identity: Identity, nodeName: String? = nil) {
    self.identity = identity
    self.nodeName = nodeName
  }
}
