import CommitLog
import LogFormat
import NIOCore
import ReplicatedState
import Testing

@testable import Archive

@Suite struct RepairTests {
  private func archived() async throws -> (node: ArchivedLog, values: [String]) {
    let node = try await ArchivedLog.withMergedFiles()
    for round in 0..<3 { try await node.upload(values("round \(round)", 3)) }
    return (node, try node.log.values())
  }

  @Test func `A sound archive has no findings`() async throws {
    let (node, _) = try await archived()
    try await node.checkAndUpload()
    #expect(node.findings.isEmpty)
  }

  @Test func `An emptied folder is noticed, cannot be restored, and is filled again`() async throws {
    let (node, expected) = try await archived()
    let keys = node.store.keys("")
    node.store.objects = [:]
    try await node.archiver().check(before: node.end, now: node.now)
    #expect(node.findings == [.lost(keys)])
    #expect(try await node.archiver().progress.until == nil)
    try await node.upload()
    #expect(try await node.store.restore().values == expected)
  }

  enum Harm: CaseIterable { case deleted, flipped, shortened }

  @Test(arguments: Harm.allCases, [false, true])
  func `Each object is reported and replaced`(harm: Harm, byNewLeader: Bool) async throws {
    let count = try await archived().node.store.objects.count
    #expect(count >= 5)
    for place in 0..<count {
      let (node, expected) = try await archived()
      let key = node.store.keys("")[place]
      switch harm {
      case .deleted: node.store.objects[key] = nil
      case .flipped: node.store.flipBit(of: key)
      case .shortened: node.store.objects[key] = node.store.objects[key]?.getSlice(at: 0, length: 20)
      }
      if byNewLeader { node.restart() }
      try await node.checkAndUpload()
      // A new leader does not know the name of a lost piece or base.
      if !byNewLeader || harm != .deleted { #expect("\(node.findings)".contains(key), "\(key)") }
      let restored = try await node.store.restore()
      #expect(restored.values == expected && restored.outcome.faults.isEmpty, "\(key)")
      #expect(restored.outcome.unchained == 0, "\(key)")
    }
  }

  @Test func `A new leader reports a piece that was lost before its time`() async throws {
    let (node, _) = try await archived()
    node.store.objects[node.store.keys("c/entries")[1]] = nil
    node.restart()
    try await node.upload()
    #expect(node.findings.count == 1 && "\(node.findings)".contains("are missing from the archive"))
  }

  @Test func `A lost piece that the log no longer has leads to a new base`() async throws {
    let node = try ArchivedLog()
    for round in 0..<3 { try await node.upload(values("round \(round)", 3)) }
    try node.log.removeSegments(before: Offset(.max))
    try await node.upload(["later"])
    node.store.objects[node.store.keys("c/entries")[1]] = nil
    try await node.checkAndUpload()
    let archiver = try await node.archiver()
    #expect(archiver.progress.isWhole && archiver.index.periods.count == 2)
  }

  @Test func `Entries that the log removes before they are uploaded are reported once`() async throws {
    let node = try ArchivedLog()
    try await node.upload(["first"])
    try node.write(values("missed", 3))
    try node.log.removeSegments(before: Offset(.max))
    try await node.upload(["later"])
    try await node.upload(["last"])
    #expect(node.findings == [.gap(LogIndex(2)..<LogIndex(5))])
  }

  @Test func `An outage is not taken for a loss`() async throws {
    let (node, _) = try await archived()
    let before = node.store.objects
    node.store.beforeEachRequest { method, _ in if method == "GET" { throw MemoryStore.Refused() } }
    await #expect(throws: MemoryStore.Refused.self) { try await node.checkAndUpload() }
    #expect(node.findings.isEmpty && node.store.objects == before)
  }

  @Test func `A store that is slow or hangs shows after two intervals, and a finding stays for an hour`() {
    var health = ArchiveHealth(interval: .seconds(10))
    #expect(health.problem(at: .seconds(25)) == nil)
    #expect(health.problem(at: .seconds(26))?.kind == .behind)
    health.caughtUp(with: .seconds(26))
    #expect(health.problem(at: .seconds(27))?.kind == .incomplete)
    health.finished(.entries, failure: "403")
    #expect(health.problem(at: .seconds(27))?.text == "403")
    health.finished(.entries, failure: nil)
    health.found(.lost(["key"]), at: .seconds(30))
    for (second, kind) in [(3629, ArchiveHealth.Problem.Kind.found), (3630, nil)] {
      health.caughtUp(with: .seconds(second))
      health.foundWhole(at: .seconds(second))
      #expect(health.problem(at: .seconds(second))?.kind == kind)
    }
  }
}
