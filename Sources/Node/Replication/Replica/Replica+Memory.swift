import Logging
import NIOCore
import Raft
package import ReplicaInterface
import ReplicatedState

/// The parts of a leader's ``StateBudget`` that do not follow from the log. It is confined to the replica's event loop.
struct MemoryState {
  var smallestVoter: StateBudget.Voter?
  var queueBytes = 0
  var queueRowBytes = 0
  var fileBytes = 0
  /// These two are as of the last review.
  var refusal: ProducerRefusal?
  var problem: String?
}

/// Keeps what a leader accepts within the memory of the smallest voter.
extension Replica {
  package var stateBudget: StateBudget? {
    guard var sizes = state.views.proposed.sizes else { return nil }
    sizes.queueBytes = max(sizes.queueBytes, state.memory.queueBytes)
    sizes.queueRowBytes = state.memory.queueRowBytes
    sizes.fileBytes = state.memory.fileBytes
    return StateBudget(sizes, smallest: state.memory.smallestVoter)
  }

  package func noteQueueBytes(_ bytes: Int, forRows rowBytes: Int) {
    state.memory.queueBytes = bytes
    state.memory.queueRowBytes = rowBytes
  }

  package var producerShares: [TableUse] { state.quota.uses }

  /// Workers go on, because the jobs that they finish free memory.
  func refusalForMemory(as priority: SpacePriority) -> ProduceError? {
    guard let refusal = state.memory.refusal, priority == .producer, state.isLeader else { return nil }
    return .memoryFull(refusal.description)
  }

  /// Any thread may call it with the result of a survey.
  func noteFileBytes(_ bytes: Int) {
    eventLoop.execute { [self] in
      state.memory.fileBytes = bytes
      reviewMemory()
    }
  }

  /// Call it once a second.
  func reviewMemory() {
    let own = configuration.memoryLimitBytes.map { StateBudget.Voter(name: peer.id.name, memoryBytes: $0) }
    let voters = state.clocks.members.memoryOfOtherVoters + [own].compactMap(\.self)
    state.memory.smallestVoter = voters.min { ($0.memoryBytes, $0.name) < ($1.memoryBytes, $1.name) }
    if !state.isLeader { state.memory.fileBytes = 0 }
    let budget = state.isLeader ? stateBudget : nil
    state.quota.memoryLimit = stateBudget?.limit(of: .producers) ?? .max
    state.reports.tables.record(budget, activePairs: state.quota.activePairs)
    let hold = retentionStatus.isHeld ? "; merges free none of it while retention is held" : ""
    state.memory.refusal = budget.flatMap { $0.refusesRecords ? .memoryFull($0.remedy + hold) : nil }
    let problem = budget?.problem
    if let problem, problem != state.memory.problem {
      logger.warning("tables are running out of memory", metadata: ["why": "\(problem)"])
    }
    state.memory.problem = problem
    guard let budget, let limits = budget.loweredLimits else { return }
    submit(.limits(limits)) { [logger] result in
      guard case .success = result else { return }
      logger.notice(
        "lowered the limit on producer pairs to fit the voters' memory",
        metadata: [
          "before": "\(budget.sizes.limits.producerPairs)", "now": "\(limits.producerPairs)",
          "what_to_do":
            "if you need more, give the voters more memory and run 'logctl cluster limits --producer-pairs'",
        ])
    }
  }
}
