import KubernetesClient
import ProgLogClient
import Synchronization
import Testing

@testable import Operator

/// Holds on retention, and the deadline for erasure.
@Suite struct HoldTests {
  let cluster = InMemoryCluster()
  let subject: OperatorUnderTest

  init() async throws {
    subject = OperatorUnderTest(cluster)
    cluster.apply(spec: [:])
    #expect(try await subject.settle())
  }

  private var held: String? { cluster[.progLog, "log"]?.condition("Held")?["reason"]?.string }
  private var heldUntil: String? { cluster[.progLog, "log"]?.status["heldUntil"]?.string }
  private var changes: [String] { subject.servers.changes.filter { $0 == "hold" || $0 == "resume" } }

  private func time(inHours hours: Int64) -> (seconds: Int64, text: String) {
    let seconds = cluster.time.withLock { $0 } + hours * 3600
    return (seconds, OperatorClock { seconds }.text())
  }

  private func report(_ retention: RetentionReport) async throws {
    cluster.serverState.withLock { $0.group?.retention = retention }
    subject.sync()
    try await subject.reconcile()
    try await subject.settle()
  }

  private func annotate(_ name: String, _ value: String) async throws {
    cluster.annotate(name, value)
    try await subject.settle()
  }

  @Test func `The hold of a restored log shows, and only an annotation that names it ends it`() async throws {
    #expect(held == nil)
    try await annotate(Names.resumeAnnotation, time(inHours: 1).text)
    let end = time(inHours: 24)
    try await report(RetentionReport(hold: .init(.restored, until: end.seconds), isHeld: true))
    #expect(held == "Restored" && heldUntil == end.text && changes.isEmpty)
    #expect(cluster[.progLog, "log"]?.condition("Ready")?["reason"]?.string == "Serving")
    try await annotate(Names.resumeAnnotation, end.text)
    #expect(held == "HoldEnded" && heldUntil == nil && changes == ["resume"])
    let events = cluster.state.withLock { $0.objects }.filter { $0.key.type == .event }
    let reasons: [String] = events.values.compactMap { $0.content["reason"]?.string }
    #expect(reasons.contains("Restored") && reasons.contains("HoldEnded"))
  }

  @Test func `An annotation sets a hold once, and not again when an administrator has ended it`() async throws {
    let end = time(inHours: 48)
    try await annotate(Names.holdUntilAnnotation, end.text)
    #expect(held == "HoldRequested" && heldUntil == end.text)
    try await report(RetentionReport(hold: .init(.resumed, until: end.seconds)))
    #expect(held == "HoldEnded" && changes == ["hold"])
    try await annotate(Names.holdUntilAnnotation, time(inHours: 2).text)
    #expect(changes == ["hold", "hold"])
  }

  @Test func `A hold that cannot be set is refused`() async throws {
    try await annotate(Names.holdUntilAnnotation, "tomorrow")
    #expect(cluster[.progLog, "log"]?.condition("Degraded")?["reason"]?.string == "HoldInvalid" && changes.isEmpty)
  }

  @Test func `The deadline reaches the servers, unless the archive keeps records for longer`() async throws {
    cluster.apply(spec: ["log": ["eraseWithin": "3d"], "archive": ["url": "s3://b/f"]])
    try await subject.settle()
    #expect(cluster[.progLog, "log"]?.condition("Degraded")?["message"]?.string?.contains("which is 7d") == true)
    let container = ObjectBuilderTests.builder({ $0.log.eraseWithin = "3d" }).container()
    #expect(container["env"]?.array?.contains(["name": "PROGLOG_ERASE_WITHIN", "value": "3d"]) == true)
  }
}
