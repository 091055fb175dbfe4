import Basics
import CommitLog
import DequeModule
import LogFormat
import Raft
import Telemetry
import Tracing

/// Turns the path of traced requests through a leader into spans: waiting to be proposed, this node's write and sync, each follower's
/// acknowledgement, the commit, and the answer.
///
/// The leader measures its followers, so that their clocks need not agree and no version has to know of tracing. A value type without a
/// clock; times are nanoseconds since 1970.
struct ProposalTraces {
  typealias Time = UInt64

  private struct Request {
    var context: TraceContext
    var receivedAt: Time
  }

  private struct Proposal {
    var requests: [Request]
    /// The index of the last batch that was proposed together with the requests.
    var index: LogIndex
    var term: Term
    var proposedAt: Time
    var isWritten = false
    /// Followers that were sent it and have not acknowledged it yet.
    var awaited: [(member: Peer, sentAt: Time)] = []
    var sentTo: [Peer] = []
    var committedAt: Time?
    var isAnswered = false

    var isDone: Bool { isWritten && isAnswered && awaited.isEmpty }
  }

  /// Numbers the child spans of a request. Followers come last, in the order in which they were sent the batch.
  private enum Stage: UInt64 {
    case propose, commit, write, sync, answer, members
  }

  /// Traced proposals in memory. Beyond this the oldest is dropped: a follower that is down would otherwise keep them all.
  private static let maximumProposals = 256

  private var requests: [Request] = []
  private var proposals: Deque<Proposal> = []

  /// Whether there is nothing to trace.
  var isEmpty: Bool { requests.isEmpty && proposals.isEmpty }

  /// A request's records are waiting to be proposed.
  ///
  /// - Parameter context: of its span.
  mutating func received(_ context: TraceContext, at time: Time) {
    requests.append(Request(context: context, receivedAt: time))
  }

  /// Everything that was waiting has been proposed, up to `index`.
  mutating func proposed(through index: LogIndex, _ term: Term, at time: Time) -> [FinishedSpan] {
    guard !requests.isEmpty else { return [] }
    if proposals.count == Self.maximumProposals { proposals.removeFirst() }
    let proposal = Proposal(requests: requests, index: index, term: term, proposedAt: time)
    requests = []
    proposals.append(proposal)
    return proposal.requests.map { Self.span("propose", .propose, of: $0, from: $0.receivedAt, to: time) }
  }

  /// Everything that was waiting has been refused.
  mutating func refused() { requests = [] }

  /// Entries were sent to a follower.
  mutating func sent(_ range: ClosedRange<LogIndex>, to member: Peer, at time: Time) {
    for position in proposals.indices
    where range.contains(proposals[position].index) && !proposals[position].sentTo.contains(member) {
      proposals[position].sentTo.append(member)
      proposals[position].awaited.append((member, time))
    }
  }

  /// A follower has everything up to `index` on its disk.
  mutating func acknowledged(through index: LogIndex, by member: Peer, at time: Time) -> [FinishedSpan] {
    var spans: [FinishedSpan] = []
    for position in proposals.indices where proposals[position].index <= index {
      guard let awaited = proposals[position].awaited.firstIndex(where: { $0.member == member }) else { continue }
      let sentAt = proposals[position].awaited.remove(at: awaited).sentAt
      let number = Stage.members.rawValue + UInt64(proposals[position].sentTo.firstIndex(of: member) ?? 0)
      spans += proposals[position].requests.map { request in
        Self.span(
          "replicate to \(member)", number, below: request.context.child(Stage.commit.rawValue), from: sentAt, to: time,
          [("proglog.member", .string(member.id.name))])
      }
    }
    removeDone()
    return spans
  }

  /// This node has everything before `end` on its disk.
  mutating func written(before end: LogIndex, _ drain: DrainStatistics, at time: Time) -> [FinishedSpan] {
    var spans: [FinishedSpan] = []
    let syncedFrom = time - min(time, UInt64(max(0, drain.syncDuration.nanoseconds)))
    let writtenFrom = syncedFrom - min(syncedFrom, UInt64(max(0, drain.writeDuration.nanoseconds)))
    for position in proposals.indices where proposals[position].index < end && !proposals[position].isWritten {
      proposals[position].isWritten = true
      for request in proposals[position].requests {
        let parent = request.context.child(Stage.commit.rawValue)
        spans.append(
          Self.span(
            "write", Stage.write.rawValue, below: parent, from: writtenFrom, to: syncedFrom,
            [("proglog.batches", .int64(Int64(drain.batches))), ("proglog.bytes", .int64(Int64(drain.bytes)))]))
        spans.append(Self.span("sync", Stage.sync.rawValue, below: parent, from: syncedFrom, to: time))
      }
    }
    removeDone()
    return spans
  }

  /// One of the traced requests that a commit up to `index` completes.
  func trace(uncommittedThrough index: LogIndex) -> TraceContext? {
    proposals.first { $0.index <= index && $0.committedAt == nil }?.requests.first?.context
  }

  mutating func committed(through index: LogIndex, at time: Time) -> [FinishedSpan] {
    var spans: [FinishedSpan] = []
    for position in proposals.indices
    where proposals[position].index <= index && proposals[position].committedAt == nil {
      proposals[position].committedAt = time
      spans += commitSpans(of: proposals[position], to: time)
    }
    return spans
  }

  /// The calls whose records are committed have been answered.
  mutating func answered(at time: Time) -> [FinishedSpan] {
    var spans: [FinishedSpan] = []
    for position in proposals.indices where !proposals[position].isAnswered {
      guard let committedAt = proposals[position].committedAt else { continue }
      proposals[position].isAnswered = true
      spans += proposals[position].requests.map {
        Self.span("answer", .answer, of: $0, from: committedAt, to: time)
      }
    }
    removeDone()
    return spans
  }

  /// Uncommitted proposals from `index` on have failed, or their outcome is no longer known here.
  mutating func abandoned(from index: LogIndex, why: String, at time: Time) -> [FinishedSpan] {
    let lost = proposals.filter { $0.committedAt == nil && $0.index >= index }
    proposals.removeAll { $0.committedAt == nil && $0.index >= index }
    return lost.flatMap { proposal in
      commitSpans(of: proposal, to: time).map { span in
        var span = span
        span.status = SpanStatus(code: .error, message: why)
        return span
      }
    }
  }

  private func commitSpans(of proposal: Proposal, to time: Time) -> [FinishedSpan] {
    let attributes: [FinishedSpan.Attribute] = [
      ("proglog.index", .int64(Int64(proposal.index.rawValue))),
      ("proglog.term", .int64(Int64(proposal.term.rawValue))),
    ]
    return proposal.requests.map {
      Self.span("commit", Stage.commit.rawValue, below: $0.context, from: proposal.proposedAt, to: time, attributes)
    }
  }

  private mutating func removeDone() { proposals.removeAll { $0.isDone } }

  private static func span(
    _ name: String, _ stage: Stage, of request: Request, from start: Time, to end: Time
  ) -> FinishedSpan {
    span(name, stage.rawValue, below: request.context, from: start, to: end)
  }

  private static func span(
    _ name: String, _ number: UInt64, below parent: TraceContext, from start: Time, to end: Time,
    _ attributes: [FinishedSpan.Attribute] = []
  ) -> FinishedSpan {
    // The clock may have been set back in the meantime.
    FinishedSpan(
      context: parent.child(number), parent: parent.spanID, name: name, kind: .internal, start: start,
      end: max(start, end), attributes: attributes)
  }
}
