import CommitLog
package import LogFormat
package import NIOCore
import Raft
package import ReplicaInterface
import ReplicatedState

/// Giving up entries that no member has, so that retention and merges go on.
extension NodeFiles {
  /// A commit is left out if a setting or the manifest has changed since its plan, which is rare.
  private static let acceptanceAttempts = 3

  package func reviewLoss(acceptingBefore end: LogIndex?) -> EventLoopFuture<LossReview> {
    replica.eventLoop.makeFutureWithTask { try await self.reviewLoss(acceptingBefore: end) }
  }

  /// See ``RetentionControl/reviewLoss(acceptingBefore:)``.
  package func reviewLoss(acceptingBefore end: LogIndex?) async throws -> LossReview {
    for _ in 0..<Self.acceptanceAttempts {
      guard let view = try await replica.confirmedFileView(), view.leads, let members = view.status.configuration
      else { break }
      let observation = MergeLeader.Observation(
        committed: view.committed, members: members, leader: view.status.peer,
        reports: try await reportsOfActiveMembers(in: view))
      guard log.merged.lacking.isEmpty else { return LossReview(.lacksFiles) }
      let plan = try await runBlocking { [log] in
        try log.planAcceptance(ofLossBy: view.committed.state, at: view.now)
      }
      var review = LossReview(observation, plan, isHeld: view.status.retention.isHeld)
      guard review.outcome == .acceptable, end == review.end else { return review }
      let deletions = plan.missing.map { Deletion(.records($0.partition, $0.offsets), by: .request) }
      guard try await replica.commit(plan.entries, deleting: deletions, plannedBy: view) else { continue }
      review.outcome = .accepted
      return review
    }
    return LossReview(.interrupted)
  }
}

extension LossReview {
  init(_ observation: MergeLeader.Observation, _ plan: LossAcceptance, isHeld: Bool) {
    if plan.entries.isEmpty {
      self.init(.nothingLost)
    } else if !observation.holders.isEmpty {
      self.init(.copiesExist(on: observation.holders.map(\.id.name)))
    } else {
      self.init(isHeld ? .held : .acceptable)
    }
    end = plan.end
    missing = plan.missing
    readable = plan.readable
    effects = plan.effects
    silentMembers = observation.silentMembers.map(\.id.name)
  }
}
