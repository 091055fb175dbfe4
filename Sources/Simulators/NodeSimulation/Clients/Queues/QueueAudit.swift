import Broker
import GroupProtocols
import LogFormat
import NIOCore
import ReplicatedState

/// Accepts the jobs that are left when all other clients have closed. Then it reads all topics, and runs the checks.
final class QueueAudit {
  private static let wait = TimeAmount.milliseconds(300)
  /// So many empty receives in a row take far longer than any lock, backoff, delay or transaction of a run.
  private static let maximumIdleRounds = 25

  private let history: QueueHistory
  private let link: ReceiptLink
  private let done: () -> Void
  private var idleRounds = 0
  private var context: ClientContext { history.context }
  private var client: KafkaClient { link.client }

  init(_ history: QueueHistory, done: @escaping () -> Void) {
    (self.history, link, self.done) = (history, ReceiptLink(history), done)
  }

  func start() {
    let next = context.world.now + (idleRounds == 0 ? .zero : Self.wait)
    link.receive(maximumRecords: QueueHandle.maximumReceipts, wait: next - context.world.now) { [self] jobs in
      guard !jobs.isEmpty else {
        return context.world.schedule(in: next - context.world.now) { self.client.inspectQueues(self.examine) }
      }
      idleRounds = 0
      client.note("gets \(jobs)")
      link.acknowledge(jobs.map { ($0, .accept) }, then: start)
    }
  }

  private func examine(_ snapshot: QueueSnapshot) {
    guard let report = snapshot.report(of: QueuePlan.name) else {
      return context.reporter.require(false, .oneEnding, "the queue is gone")
    }
    if let stuck = report.partitions.first(where: { $0.unfinished > 0 }) {
      // A leader that waits for merged files says so, and has until the run's own deadline.
      idleRounds = stuck.activity.problem == nil ? idleRounds + 1 : 1
      context.reporter.require(idleRounds < Self.maximumIdleRounds, .neverStops, "a worker gets nothing of \(stuck)")
      return start()
    }
    // A follower may still have records that the leader has skipped, because it compacts a moment later.
    client.withLeader { self.audit(report, at: $0) }
  }

  private func audit(_ report: QueueReport, at leader: String) {
    let outputs = [QueuePlan.results] + (history.plan.hasDeadLetters ? [QueuePlan.deadLetters] : [])
    let node = { leader }
    client.scan(context.records.partitions + outputs, at: node) { [self] scans in
      let sources = scans.compactMap { scan in
        report.partitions.first { PartitionKey($0.name) == scan.partition }.map { (scan: scan, state: $0) }
      }
      context.reporter.require(
        sources.count == context.records.partitions.count, .oneEnding,
        "the queue has lost a partition: \(report.partitions)")
      // A request that arrives after its producer has left may still add records.
      guard sources.allSatisfy({ $0.scan.offsets.upperBound == $0.state.end.rawValue }) else { return start() }
      for (scan, _) in sources {
        client.audit(scan, knownEnd: context.records.knownEnd(of: scan.partition), at: "a node")
      }
      context.records.finish()

      var endings = EndingChecker(history)
      endings.readResults(Self.records(of: QueuePlan.results, in: scans))
      LockChecker(history: history).check()
      endings.readDeadLetters(Self.records(of: QueuePlan.deadLetters, in: scans))
      for (scan, state) in sources { endings.check(state.totals, of: scan) }
      link.close()
      done()
    }
  }

  private static func records(of partition: PartitionKey, in scans: [KafkaClient.Scan]) -> [TopicRecord] {
    scans.filter { $0.partition == partition }.flatMap(\.reads).flatMap(\.entries).compactMap {
      if case .record(let record, _) = $0.content { record } else { nil }
    }
  }
}
