import GroupProtocols
import LogFormat
import NIOCore
import ReplicatedState

/// The bounds within which a request took effect.
struct RequestSpan {
  let node: String
  let sentAt: NIODeadline
  /// A request without an answer may take effect at any later time.
  private(set) var answeredAt = NIODeadline.distantFuture
  /// The term in which the node led from the request until the answer; nil: there is no such term.
  private(set) var term: Term?
  private let termWhenSent: Term?

  init(to node: String, _ world: any ClientWorld) {
    (self.node, sentAt, termWhenSent) = (node, world.now, world.termAsLeader(of: node))
  }

  func answered(_ world: any ClientWorld) -> RequestSpan {
    var span = self
    span.answeredAt = world.now
    span.term = world.termAsLeader(of: node) == termWhenSent ? termWhenSent : nil
    return span
  }

  func sharesTerm(with other: RequestSpan) -> Bool { term != nil && term == other.term }
}

/// A worker's side of one share session.
final class WorkerSession {
  let member: String
  let node: String
  var epoch: Int32 = 0
  var partitions: Set<PartitionKey> = []
  /// The node had the session until then at least. It may see the end of a connection long before the client does.
  var knownUntil = NIODeadline.distantPast

  init(member: String, node: String) { (self.member, self.node) = (member, node) }
}

/// One delivery of a record, as its worker saw it.
final class SeenDelivery: CustomStringConvertible {
  let record: SentRecord
  let offset: Int64
  let count: Int
  let span: RequestSpan
  /// nil: the worker has a receipt.
  let session: WorkerSession?
  var verdicts: [SentVerdict] = []

  init(_ record: SentRecord, offset: Int64, count: Int, span: RequestSpan, session: WorkerSession?) {
    (self.record, self.offset, self.count, self.span, self.session) = (record, offset, count, span, session)
  }

  /// Whether the worker may rely on its lock under any leader.
  var outlastsLeader: Bool { session == nil }

  var description: String { "delivery \(count) of \(record.partition)@\(offset)" }
}

/// One acknowledgement of a delivery, and what is known of its fate.
final class SentVerdict {
  enum Outcome { case done, unknown, lockEnded, refused }

  /// The history keeps the delivery, which keeps its verdicts.
  unowned let delivery: SeenDelivery
  let kind: AcknowledgementKind
  var span: RequestSpan
  var outcome = Outcome.unknown

  init(_ kind: AcknowledgementKind, of delivery: SeenDelivery, span: RequestSpan) {
    (self.kind, self.delivery, self.span) = (kind, delivery, span)
    delivery.verdicts.append(self)
  }

  var mayBeDone: Bool { outcome == .done || outcome == .unknown }
  var isFinal: Bool { kind == .accept || kind == .reject }
}

/// Everything that workers have been told. Answers overtake each other, so it is checked as a whole at the end of the run.
final class QueueHistory {
  let context: ClientContext
  let plan: QueuePlan
  private(set) var deliveries: [SeenDelivery] = []
  /// The verdicts that came with a result, whose ID is the position here.
  var withResults: [SentVerdict] = []
  /// The offsets at which the queue began. A partition that is added later begins at 0.
  var starts: [PartitionKey: Int64] = [:]
  /// The time from the request to delete a topic until the answer that it is back.
  var deletions: [String: ClosedRange<NIODeadline>] = [:]

  init(_ context: ClientContext) { (self.context, plan) = (context, QueuePlan(context)) }

  /// Returns nil if nobody sent the record, which ends the run.
  func delivered(
    _ found: TopicRecord, at offset: Int64, of partition: PartitionKey, count: Int, span: RequestSpan,
    session: WorkerSession? = nil
  ) -> SeenDelivery? {
    guard let record = context.records.delivered(found, at: offset, of: partition) else { return nil }
    let delivery = SeenDelivery(record, offset: offset, count: count, span: span, session: session)
    if plan.readsCommitted {
      record.transaction?.resolve(isCommitted: true, context.reporter, because: "a worker got \(delivery)")
    }
    context.world.cover(session == nil ? "queue: delivery with a receipt" : "queue: delivery in a share session")
    if starts[partition] == nil { context.world.cover("queue: delivery from an added partition") }
    if context.codec != .none { context.world.cover("queue: delivery from a compressed batch") }
    deliveries.append(delivery)
    return delivery
  }

  func answered(_ verdict: SentVerdict, _ outcome: SentVerdict.Outcome) {
    (verdict.span, verdict.outcome) = (verdict.span.answered(context.world), outcome)
    context.world.note("\(verdict.kind) of \(verdict.delivery): \(outcome)")
  }

  /// The deliveries of each offset, in the order of their counts.
  func deliveries(in partition: PartitionKey) -> [Int64: [SeenDelivery]] {
    Dictionary(grouping: deliveries.filter { $0.record.partition == partition }, by: \.offset)
      .mapValues { $0.sorted { ($0.count, $0.span.answeredAt) < ($1.count, $1.span.answeredAt) } }
  }
}
