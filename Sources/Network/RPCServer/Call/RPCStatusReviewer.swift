/// May replace the status with which a handler has finished a call, before the client gets it.
package protocol RPCStatusReviewer: AnyObject, Sendable {
  func holdsBack(_ status: RPCStatus) -> Bool

  /// - Parameters:
  ///   - token: from ``RPCCall/review``.
  ///   - send: has to be called once, on the call's event loop.
  func review(_ status: RPCStatus, of call: RPCCall, token: Int, then send: @escaping (RPCStatus) -> Void)
}
