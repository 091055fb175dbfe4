import Raft
import Telemetry
import Testing
import Tracing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState
@testable import Replication

@Suite("What becomes of a followed request")
struct ProposalTracesTests {
  private static let member = Peer(id: NodeID("b"), incarnation: LogIncarnation(high: 1, low: 1))
  private static let other = Peer(id: NodeID("c"), incarnation: LogIncarnation(high: 1, low: 2))
  private let request = TraceContext(parent: "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")!
  private let drain: DrainStatistics = {
    var drain = DrainStatistics()
    (drain.batches, drain.bytes) = (1, 90)
    (drain.writeDuration, drain.syncDuration) = (.nanoseconds(10), .nanoseconds(100))
    return drain
  }()

  /// Each span below its parent: `name start-end`.
  private func tree(_ spans: [FinishedSpan]) -> [String] {
    func lines(below parent: SpanID, _ indent: String) -> [String] {
      spans.filter { $0.parent == parent }.sorted { ($0.start, $0.end) < ($1.start, $1.end) }.flatMap { span in
        let status = span.status.map { " \($0.code): \($0.message ?? "")" } ?? ""
        return ["\(indent)\(span.name) \(span.start)-\(span.end)\(status)"]
          + lines(below: span.context.spanID, indent + "  ")
      }
    }
    return lines(below: request.spanID, "")
  }

  @Test("a record over three nodes has a span for every stage")
  func everyStage() {
    var traces = ProposalTraces()
    #expect(traces.isEmpty)
    traces.received(request, at: 1000)
    var spans = traces.proposed(through: LogIndex(7), Term(2), at: 1010)
    traces.sent(LogIndex(6)...LogIndex(7), to: Self.member, at: 1020)
    traces.sent(LogIndex(7)...LogIndex(7), to: Self.other, at: 1030)
    // Again, as after a lost connection: it began when it was sent first.
    traces.sent(LogIndex(7)...LogIndex(7), to: Self.other, at: 1100)
    // Not that far yet.
    #expect(traces.acknowledged(through: LogIndex(6), by: Self.member, at: 1150).isEmpty)
    #expect(traces.written(before: LogIndex(7), drain, at: 1150).isEmpty)
    spans += traces.acknowledged(through: LogIndex(7), by: Self.member, at: 1200)
    spans += traces.written(before: LogIndex(8), drain, at: 1300)
    spans += traces.committed(through: LogIndex(7), at: 1310)
    spans += traces.answered(at: 1320)
    #expect(!traces.isEmpty)
    // The last member may take its time.
    spans += traces.acknowledged(through: LogIndex(9), by: Self.other, at: 1900)
    #expect(traces.isEmpty)
    #expect(
      tree(spans) == [
        "propose 1000-1010",
        "commit 1010-1310",
        "  replicate to b 1020-1200",
        "  replicate to c 1030-1900",
        "  write 1190-1200",
        "  sync 1200-1300",
        "answer 1310-1320",
      ])
    #expect(Set(spans.map(\.context.spanID)).count == spans.count)
    #expect(spans.allSatisfy { $0.context.traceID == request.traceID })
  }

  @Test("requests that share a proposal have their own spans")
  func shared() throws {
    let second = try #require(TraceContext(parent: "00-4bf92f3577b34da6a3ce929d0e0e4737-00f067aa0ba902b8-01"))
    var traces = ProposalTraces()
    traces.received(request, at: 1)
    traces.received(second, at: 2)
    var spans = traces.proposed(through: LogIndex(1), Term(1), at: 3)
    spans += traces.written(before: LogIndex(2), drain, at: 200)
    spans += traces.committed(through: LogIndex(1), at: 201)
    spans += traces.answered(at: 202)
    #expect(traces.isEmpty)
    #expect(spans.count == 10 && spans.count { $0.context.traceID == second.traceID } == 5)
  }

  @Test("what a leader loses ends with the reason; what it refused is not followed")
  func lost() {
    var traces = ProposalTraces()
    traces.received(request, at: 1)
    traces.refused()
    #expect(traces.isEmpty)
    traces.received(request, at: 2)
    var spans = traces.proposed(through: LogIndex(5), Term(1), at: 3)
    #expect(traces.abandoned(from: LogIndex(6), why: "lost", at: 4).isEmpty)
    spans += traces.abandoned(from: LogIndex(5), why: "lost", at: 5)
    #expect(traces.isEmpty)
    #expect(tree(spans) == ["propose 2-3", "commit 3-5 error: lost"])
  }

  @Test("a member that never answers keeps some hundred at most")
  func isBounded() {
    var traces = ProposalTraces()
    for index in 1...10_000 {
      traces.received(request, at: 1)
      _ = traces.proposed(through: LogIndex(UInt64(index)), Term(1), at: 1)
      traces.sent(LogIndex(UInt64(index))...LogIndex(UInt64(index)), to: Self.member, at: 1)
    }
    #expect(traces.acknowledged(through: LogIndex(10_000), by: Self.member, at: 2).count == 256)
  }
}
