import CommitLog
import LogFormat
import ReplicatedState
import Testing

@testable import Archive

/// A data directory that is put back from a copy gives the same indexes, terms and offsets to other records.
@Suite struct HistoryTests {
  private func abandon(_ count: Int) async throws -> (old: ArchivedLog, copy: ArchivedLog) {
    let old = try ArchivedLog()
    try await old.upload(["first"])
    let entries = old.history
    try await old.upload(values("abandoned", count))
    return (old, try ArchivedLog(store: old.store, entries: entries, now: old.now.advanced(by: .seconds(5))))
  }

  @Test(arguments: [0, 3, 6, 9])
  func `A log that differs from its archive begins a new period, and both histories restore`(count: Int) async throws {
    let (old, copy) = try await abandon(6)
    let before = old.store.objects
    try await copy.upload(values("new", count))
    #expect(copy.findings.count == 1 && "\(copy.findings)".contains("a new period begins in folder c.2"))
    #expect(try await copy.store.restore().values == ["first"] + values("new", count))
    #expect(try await copy.store.restore(to: old.now).values == ["first"] + values("abandoned", 6))
    #expect(copy.store.objects.filter { $0.key.hasPrefix("c/") } == before)

    copy.restart()
    try await copy.upload(["later"])
    #expect(copy.findings.count == 1)
    #expect(try await copy.store.restore().values.last == "later")
  }

  @Test func `The difference is found where the log has removed the entries to compare`() async throws {
    let (_, copy) = try await abandon(6)
    try copy.write(values("new", 6))
    try copy.log.removeSegments(before: Offset(.max))
    try await copy.upload(["later"])
    #expect(!copy.store.keys("c.2/bases").isEmpty)
  }

  @Test func `The same history goes on where the log has removed the entries to compare`() async throws {
    let node = try ArchivedLog()
    try await node.upload(values("old", 3))
    try node.log.removeSegments(before: Offset(.max))
    node.restart()
    try await node.upload(["later"])
    let restored = try await node.store.restore()
    #expect(node.findings.isEmpty && restored.outcome.unchained == 0 && restored.values.count == 4)
  }

  @Test func `A restore refuses pieces of two histories, although their offsets and terms fit`() async throws {
    let (old, copy) = try await abandon(6)
    try copy.write(values("new", 9))
    let piece = ArchiveIndex.Piece(entries: LogIndex(7)..<copy.end, until: copy.now)
    try await old.archiver().put(piece, Array(copy.history[6...]), to: ArchiveFolder(name: "c"))
    let error = await #expect(throws: ArchiveError.self) { try await old.store.restore() }
    #expect(error?.description.hasPrefix("the archive mixes two histories") == true)
  }

  @Test func `Two copies that run at once get a folder each, and a restore asks which is meant`() async throws {
    let (old, copy) = try await abandon(6)
    try await copy.upload(["new"])
    old.wait(.seconds(60))
    try await old.upload(["still running"])
    let error = await #expect(throws: ArchiveError.self) { try await old.store.restore() }
    #expect(error?.description.hasSuffix("one of c.1, c.2 as the cluster") == true)
  }

  @Test func `An abandoned history does not stand in for one whose base is not uploaded yet`() async throws {
    let (_, copy) = try await abandon(6)
    try copy.write(["new"])
    _ = try await copy.archiver().uploadEntries(before: copy.end, asOf: copy.now)
    await #expect(throws: ArchiveError.self) { try await copy.store.restore() }
  }

  @Test func `A base waits for its entries, so that it cannot outlive its history`() async throws {
    let node = try ArchivedLog()
    try node.write(["first"])
    try await node.archiver().uploadBase(CommittedState(node.log.derivedState, end: node.log.flushedEnd), now: node.now)
    #expect(node.store.keys("c/bases").isEmpty)
    _ = try await node.archiver().uploadEntries(before: node.end, asOf: node.now)
    #expect(node.store.keys("c/bases").count == 1)
  }

  @Test func `An archive without chained pieces is continued, and a restore counts those`() async throws {
    let node = try await ArchivedLog.withMergedFiles()
    let store = try GoldenArchiveTests.store()
    let archiver = try await Archiver(
      node.log, cluster: GoldenArchiveTests.cluster, store: store, retention: .seconds(60), threads: nil,
      committedEnd: { [end = node.end] in end }, report: { Issue.record("\($0)") })
    try node.write(["later"])
    #expect(try await archiver.uploadEntries(before: node.end, asOf: node.now))
    let restored = try await store.restore()
    #expect(restored.values.suffix(2) == ["value 14", "later"] && restored.outcome.unchained == 7)
  }
}
