package import Authorization
package import NIOCore
import ReplicaInterface

extension Broker {
  package var confirmation: Confirmation { catalog.confirmation }

  /// Returns what to wait for before ``Gate/admit(_:on:from:)``, or nil if that may run at once. From any thread.
  ///
  /// A permission needs no leader here, so that the tools that diagnose and recover a lost quorum work.
  package func confirmAdmission(
    _ kind: RequestKind?, on topic: String, from caller: Caller
  ) -> EventLoopFuture<BrokerError?>? {
    guard caller.identity?.profile == .client, let right = kind.flatMap(Right.init),
      !gate.allows(right, on: topic, to: caller)
    else { return nil }
    let outcome = environment.eventLoop.makePromise(of: BrokerError?.self)
    environment.eventLoop.execute { [self] in
      // A node outside any cluster has only its files to go by.
      guard leaderStatus.knowsMembers else { return outcome.succeed(nil) }
      confirmation.confirm(for: caller) { outcome.succeed($0) }
    }
    return outcome.futureResult
  }
}
