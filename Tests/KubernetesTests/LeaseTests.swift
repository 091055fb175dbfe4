import Foundation
import TestSupport
import Testing

/// Two operators, of which one acts.
@Suite(
  .serialized, .enabled(if: Cluster.isAvailable, "\(Cluster.reason)"),
  .enabled(if: Cluster.auditLog != nil, "needs the API server's audit log"))
struct LeaseTests {
  enum Fault: CaseIterable, Sendable {
    case killed
    case paused
  }

  /// Until the successor has the Lease: its 15 s, the 2 s between two looks at it, and some slack.
  private static let takeOverSeconds = 20.0
  /// Until its first pass has reached this test's log, among those of the other tests, on a machine that they keep busy.
  private static let firstPass = Duration.seconds(60)
  /// After this, a request from the pod of a killed operator is its next process's. It is well within the Lease.
  private static let lastRequestSeconds = 5.0
  /// A pause can fall between the check of the Lease and the sending of a request, once in each of the operator's workers.
  private static let requestsInFlight = 4

  @Test(
    "when the leading operator is killed or paused, another leads within 20 s, and never both",
    arguments: Fault.allCases
  )
  func takeOver(_ fault: Fault) async throws {
    try await Cluster.installOperator()
    try await Cluster.withNamespace("lease") { namespace in
      let log = try ProgLogResource(namespace: namespace)
      try await log.apply(spec: ["access": ["type": "ClusterIP"]])
      try await log.converges()
      try await OperatorOutage.during {
        try await Cluster.operatorIsReady()
        try await take(over: fault, log)
        try await Cluster.operatorIsReady()
      }
      try await log.converges()
    }
  }

  private func take(over fault: Fault, _ log: ProgLogResource) async throws {
    let old = try await Cluster.leadingPod()
    let holder = try await Cluster.leaseHolder()
    let address = try await Cluster.address(ofOperator: old)
    guard
      let process = try await HostProcess.identifier(
        pod: old, in: Cluster.operatorNamespace, program: Cluster.operatorProgram)
    else { return }  // The node is another machine.
    let start = Date.now
    kill(process, fault == .killed ? SIGKILL : SIGSTOP)
    let stopped = ContinuousClock.now
    try await log.patch(#"{"spec":{"service":{"annotations":{"example.org/a":"b"}}}}"#)
    try await Cluster.eventually("another operator acts", within: Self.firstPass) { () -> Void? in
      let text = try await Cluster.kubectl(
        "get", "service", log.name, "-n", log.namespace, "-o", #"jsonpath={.metadata.annotations.example\.org/a}"#)
      return text == "b" ? () : nil
    }
    let duration = stopped.duration(to: .now)
    let seconds = duration.formatted(.units(allowed: [.seconds], fractionalPart: .show(length: 1)))
    print("the operator \(fault): another acted after \(seconds)")
    // The kubelet restarts a killed operator in its pod, and that new process may win the Lease as well as the standby.
    #expect(try await Cluster.leaseHolder() != holder)
    let successor = try await Cluster.address(ofOperator: Cluster.leadingPod())
    if fault == .paused {
      kill(process, SIGCONT)
      // It was the leader when it fell asleep, and must not wake as one.
      try await Cluster.eventually("the paused operator ends") { () -> Void? in kill(process, 0) == 0 ? nil : () }
    }
    try expectTakeOver(after: start, old: address, new: successor, fault, idle: log.namespace)
  }

  /// By the API server's clock and word: the Lease changed hands in time, and only who held it wrote.
  /// - Parameter idle: a namespace in which the operator had nothing to do when the fault began.
  private func expectTakeOver(after start: Date, old: String, new: String, _ fault: Fault, idle: String) throws {
    func writes(since time: Date) throws -> [AuditLog.Request] {
      try AuditLog(since: time).requests.filter { $0.isWrite && $0.responseStatus.map { $0.code < 300 } == true }
    }
    let candidates = try writes(since: new == old ? start + Self.lastRequestSeconds : start)
    let change = try #require(candidates.first { $0.isOfLease && $0.source == new })
    let changed = try Date.ISO8601FormatStyle(includingFractionalSeconds: true).parse(change.requestReceivedTimestamp)
    #expect(changed.timeIntervalSince(start) < Self.takeOverSeconds)
    let objects = try writes(since: start).filter { !$0.isOfLease }
    let late = objects.filter { $0.source != new && $0.requestReceivedTimestamp > change.requestReceivedTimestamp }
    let limit = fault == .paused ? Self.requestsInFlight : 0
    #expect(late.count <= limit, "written by the one that does not lead any more: \(late)")
    #expect(!late.contains { $0.objectRef?.namespace == idle }, "begun after its Lease had ended: \(late)")
    let early = objects.filter { $0.source != old && $0.requestReceivedTimestamp < change.requestReceivedTimestamp }
    #expect(early.isEmpty, "written before it led: \(early)")
  }
}
