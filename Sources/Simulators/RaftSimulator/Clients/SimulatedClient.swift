import SimulatorCore

/// Someone who uses the cluster. Woken again and again, told what comes back.
protocol SimulatedClient: AnyObject {
  var pause: UInt64 { get }
  /// Nothing is waited for.
  var isIdle: Bool { get }
  /// A human-readable description of what the client waits for, if that is worth reporting.
  var wish: String? { get }
  /// - Parameter isEnding: nothing new is begun any more.
  /// - Returns: what it sends, and to which node.
  func wake(at now: VirtualTime, isEnding: Bool, _ coverage: inout Coverage) -> [(slot: Int, request: ClientRequest)]
  func receive(_ reply: ClientReply, _ oracle: Oracle, _ coverage: inout Coverage) throws(Violation)
}

extension SimulatedClient {
  var wish: String? { nil }

  /// After which a request is made anew.
  static var requestTimeout: UInt64 { .milliseconds(900) }
}
