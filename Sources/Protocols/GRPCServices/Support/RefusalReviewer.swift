import Authorization
package import Broker
import LogFormat
import NIOCore
package import RPCServer
import ReplicatedState

/// Applies the rule of ``Confirmation`` to gRPC calls.
package final class RefusalReviewer: RPCStatusReviewer {
  private let broker: Broker

  package init(_ broker: Broker) { self.broker = broker }

  /// Makes a call wait that the gate's interceptor would deny.
  package var preparer: RPCPreparer? {
    guard broker.gate.hasAccessRules else { return nil }
    return { [broker] call in
      let kind = MethodPermissions.all.kind(of: call.method.path)
      return broker.confirmAdmission(kind, on: TopicName.log.rawValue, from: Caller(call.peer))?.map {
        $0.map { RPCStatus($0) }
      }
    }
  }

  /// Returns the same method, with its refusals reviewed if it needs the leader. The others confirm before they judge.
  package func reviewing(_ method: RPCMethod) -> RPCMethod {
    guard LeaderMethods.paths.contains(method.path) else { return method }
    return RPCMethod(method.path, method.kind) { [self] call in
      call.review = (self, broker.confirmation.mark)
      return method.makeHandler(call)
    }
  }

  package func holdsBack(_ status: RPCStatus) -> Bool { status.code == .notFound || status.code == .permissionDenied }

  package func review(_ status: RPCStatus, of call: RPCCall, token: Int, then send: @escaping (RPCStatus) -> Void) {
    broker.confirmation.review(leaderRefusalSince: token, for: call.caller) { [gate = broker.gate] doubt in
      send(doubt.map { gate.status(of: $0, for: call) } ?? status)
    }
  }
}
