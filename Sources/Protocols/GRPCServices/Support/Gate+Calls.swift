import Authorization
import Broker
package import RPCServer
import Raft
import SwiftProtobuf

extension Gate {
  /// Checks the right that a method needs before its handler runs. Handlers check only the topics and groups that a request names.
  package var interceptors: [RPCInterceptor] {
    guard hasAccessRules else { return [] }
    let permissions = MethodPermissions.all
    return [
      { [self] call in
        let caller = Caller(call.peer)
        do throws(BrokerError) {
          try admit(permissions.kind(of: call.method.path), from: caller)
          return nil
        } catch .unauthenticated(let reason) where caller.identity == nil {
          return RPCStatus(.unauthenticated, reason, details: [RPCStatus.errorInfo("UNAUTHENTICATED")])
        } catch .noAccessRule {
          return RPCStatus(.permissionDenied, "this server has no access rule for \(call.method.path)")
        } catch { return RPCStatus(error) }
      }
    ]
  }

  /// Returns the status that reports an error to this caller.
  func status(of error: BrokerError, for call: RPCCall) -> RPCStatus { RPCStatus(tailor(error, to: call.caller)) }

  /// Where the caller reaches a member that it is referred to.
  func leaderAddress(for call: RPCCall) -> RPCStatus.LeaderAddress {
    { [caller = call.caller] in self.address(of: $0.peer.id.name, registered: $0.address, for: caller) }
  }

  /// Writes a line in the administration log, and answers.
  ///
  /// - Parameter operation: what was asked for: "remove b".
  func finish(_ call: RPCCall, _ operation: String, _ result: Result<some SwiftProtobuf.Message, RPCStatus>) {
    var refusal: String?
    if case .failure(let refused) = result { refusal = refused.message }
    audit(operation, by: call.caller, refusal: refusal)
    // A call that its client gave up was carried out all the same; nobody is there to be told.
    guard !call.isEnded else { return }
    switch result {
    case .success(let response): call.respond(with: response)
    case .failure(let refused): call.finish(refused)
    }
  }
}
