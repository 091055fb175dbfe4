import LogFormat
package import NIOCore
import PlantedFaults
package import ReplicaInterface
import ReplicatedState

/// The rule for every "not found" and "denied": a client is told so only by tables that have all that was acknowledged before it asked.
///
/// Clients take such an answer for final, and any node's tables may be old, even those of one that believes that it leads. A request that
/// any member serves is confirmed before it is judged, unless it would succeed. The others have too many checks to foresee, so their
/// protocols hold the refusal back for a ``review(refusalSince:for:_:)``. Requests that succeed never wait.
package struct Confirmation: Sendable {
  /// The state of the tables before a request is judged.
  package typealias Mark = Int

  let log: any ReplicatedLog

  package var eventLoop: any EventLoop { log.environment.eventLoop }

  /// From any thread.
  package var mark: Mark { log.lateChanges }

  package var freshness: Freshness { log.freshness }

  /// Whether a read may be judged without asking the leader.
  package func isNeedless(ifServed wouldServe: Bool) -> Bool { wouldServe && freshness == .fresh }

  /// Goes on in a later turn, when this node's tables may refuse the request, or with the retriable error to give instead.
  package func confirm(for caller: Caller, _ next: @escaping (BrokerError?) -> Void) {
    if PlantedNodeFault.refusalsUnconfirmed.isPlanted, freshness == .fresh {
      return eventLoop.assumeIsolated().execute { next(nil) }
    }
    log.confirmEnd(for: caller.user) { [log] failure in
      next((failure ?? (log.topics == nil ? .noLeader : nil)).map { .unconfirmed($0) })
    }
  }

  /// Returns the error for a read whose partition is gone after a confirmation. If the name has a new topic, the request may have been
  /// meant for that.
  func refusal(ofDeleted topic: String) -> BrokerError {
    log.topics?.catalogTopic(named: topic) == nil ? .partitionDeleted : .unconfirmed(.outdated)
  }

  /// Finds out whether a refusal stands that was decided after `mark` was taken.
  ///
  /// - Parameter next: gets nil if it does, or else the retriable error to give instead.
  package func review(refusalSince mark: Mark, for caller: Caller, _ next: @escaping (BrokerError?) -> Void) {
    confirm(for: caller) { next($0 ?? (self.mark == mark ? nil : .unconfirmed(.outdated))) }
  }

  /// The same for a request that needs the leader. Another member refers the caller there.
  package func review(leaderRefusalSince mark: Mark, for caller: Caller, _ next: @escaping (BrokerError?) -> Void) {
    review(refusalSince: mark, for: caller) { [log] doubt in
      guard doubt != nil, log.termAsLeader == nil, let referral = log.refusalToProduce else { return next(doubt) }
      next(.notWritten(referral))
    }
  }
}
