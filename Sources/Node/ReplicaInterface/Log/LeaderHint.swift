/// The leader, for a client that this node cannot serve.
package struct LeaderHint: Sendable, Hashable {
  package var id: String
  /// host:port; nil: not known.
  package var address: String?

  package init(id: String, address: String?) {
    self.id = id
    self.address = address
  }
}

extension LeaderHint: CustomStringConvertible {
  package var description: String { address.map { "\(id) at \($0)" } ?? id }
}
