/// The listener that a client came to, as a member names it when it passes the connection on to the leader.
///
/// The leader serves the client with what both members' listeners of that name allow. So a client gains nothing by passing
/// through another member, even while their settings differ.
struct TunnelTarget: Equatable {
  var listener: String
  var security: ListenerSecurity

  /// Returns the text for a greeting, or nil for the default listener, which members pass on without naming it.
  ///
  /// - Parameter usual: the security of a listener that does not choose its own.
  func text(usual: ListenerSecurity) -> String? {
    self == Self(nil, usual: usual) ? nil : "\(listener),\(security)"
  }
}

extension TunnelTarget {
  /// Reads a ``text(usual:)``.
  init?(_ text: String?, usual: ListenerSecurity) {
    guard let text else {
      self.init(listener: KafkaListener.externalName, security: usual)
      return
    }
    let parts = text.split(separator: ",", maxSplits: 1)
    guard parts.count == 2, let security = ListenerSecurity(parts[1]) else { return nil }
    self.init(listener: String(parts[0]), security: security)
  }
}
