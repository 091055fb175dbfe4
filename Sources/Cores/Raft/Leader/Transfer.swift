/// Leadership on its way to another node (thesis §3.10).
struct Transfer: Hashable, Sendable {
  /// nil: the core has decided on it.
  var request: RequestID?
  var target: Peer
  /// Then this node leads on, if it still leads.
  var deadline: Instant
  var hasAsked = false
  /// This node leads no more; the new leader is not known yet.
  var hasLeft = false
}
