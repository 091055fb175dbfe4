import NIOCore
import ReplicatedState
import Testing

@testable import Archive
@testable import CommitLog
@testable import LogFormat

/// A copy of a data directory runs beside its original, with the same archive. With tiering, each soon removes the entries by which
/// their histories could be compared.
@Suite struct CopiedDirectoryTests {
  private func fork() async throws -> (original: ArchivedLog, copy: ArchivedLog) {
    let original = try ArchivedLog()
    try await original.upload(["first"])
    return (
      original,
      try ArchivedLog(store: original.store, entries: original.history, now: original.now.advanced(by: .seconds(5)))
    )
  }

  private func objects(in folder: String, of node: ArchivedLog) -> [String] { node.store.keys(folder + "/") }

  private func runAhead(_ node: ArchivedLog) async throws {
    try await node.upload(values("ahead", 9))
    try node.log.removeSegments(before: Offset(.max))
    try await node.upload(["later"])
  }

  @Test func `A folder that ends before the log's start is left as it is`() async throws {
    let (original, copy) = try await fork()
    try await original.upload(["original"])
    let before = original.store.objects
    try copy.write(values("copy", 9))
    try copy.log.removeSegments(before: Offset(.max))
    try await copy.upload(["later"])
    copy.wait(.seconds(30 * 86_400))
    try await copy.archiver().collect(by: Ages(at: copy.now))
    #expect(copy.findings == [.unproven(from: ArchiveFolder(name: "c"), to: ArchiveFolder(name: "c.2"))])
    #expect(copy.store.objects.filter { $0.key.hasPrefix("c/") } == before)
  }

  @Test(arguments: [false, true])
  func `After a restart each goes on in its own folder`(isCopyAhead: Bool) async throws {
    let (original, copy) = try await fork()
    try await original.upload(["original"])
    try await copy.upload(["copy"])
    try await runAhead(isCopyAhead ? copy : original)
    for (node, own, other) in [(original, "c", "c.2"), (copy, "c.2", "c")] {
      let (before, findings) = (objects(in: other, of: node), node.findings)
      node.restart()
      try await node.upload(["restarted"])
      #expect(try await node.archiver().folder.name == own && node.findings == findings)
      #expect(objects(in: other, of: node) == before)
    }
  }

  @Test(arguments: [false, true], [false, true])
  func `Both leave a folder that both have written to, and delete nothing there`(
    restarts: Bool, isAhead: Bool
  )
    async throws
  {
    let (original, copy) = try await fork()
    _ = try await copy.archiver()
    try await copy.upload(["copy"])
    if isAhead { try await runAhead(original) } else { try await original.upload(["original"]) }
    let before = objects(in: "c", of: original)
    for (node, folder) in [(original, "c.2"), (copy, "c.3")] {
      if restarts { node.restart() }
      node.wait(.seconds(30 * 86_400))
      try await node.archiver().collect(by: Ages(at: node.now))
      try await node.upload(["on its own"])
      #expect(try await node.archiver().folder.name == folder)
    }
    #expect(objects(in: "c", of: original) == before)
  }

  @Test func `A folder with nothing but another log's files is not taken`() async throws {
    let node = try ArchivedLog()
    node.store.objects["c/files/00000000000000000001-0-1.merged"] = .init(string: "theirs")
    try await node.upload(["first"])
    #expect(try await node.archiver().folder.name == "c.2")
  }

  @Test func `A piece whose answer was lost is not taken for another log's`() async throws {
    let node = try ArchivedLog()
    try await node.upload(["first"])
    try node.write(["unanswered"])
    node.store.losesAnswers = true
    await #expect(throws: MemoryStore.Refused.self) { try await node.upload() }
    node.store.losesAnswers = false
    try node.write(values("missed", 3))
    try node.log.removeSegments(before: Offset(.max))
    try await node.upload(["later"])
    try await node.checkAndUpload()
    #expect(try await node.archiver().folder.name == "c")
  }

  @Test func `An earlier leader's late piece is proven by the pieces that the log no longer has`() async throws {
    let node = try ArchivedLog()
    try await node.upload(["first"])
    try await runAhead(node)
    let late = ArchiveIndex.Piece(entries: LogIndex(1)..<LogIndex(4), until: node.history[2].appendTime)
    let earlier = try await node.archiver()
    node.restart()
    _ = try await node.archiver()
    try await earlier.put(late, Array(node.history[..<3]), to: ArchiveFolder(name: "c"))
    try await node.checkAndUpload()
    #expect(node.findings.isEmpty)
  }

  @Test(
    arguments: [
      ([1..<3, 2..<5, 4..<7], []), ([1..<3, 3..<5, 8..<9], []), ([1..<3, 2..<5, 2..<9], [2..<5]),
      ([1..<3, 2..<5, 4..<7, 2..<9], [4..<7]), ([1..<3, 2..<5, 4..<7, 1..<7], [1..<7, 4..<7]),
    ] as [([Range<UInt64>], [Range<UInt64>])])
  func `Only pieces that nothing continues are compared with the others`(all: [Range<UInt64>], ends: [Range<UInt64>]) {
    var index = ArchiveIndex(cluster: "c", listing: [:])
    for range in all {
      index.add(
        ArchiveIndex.Piece(
          entries: LogIndex(range.lowerBound)..<LogIndex(range.upperBound), until: Timestamp(microseconds: 1)))
    }
    #expect(Set(index.branchEnds.map { $0.entries.lowerBound.rawValue..<$0.entries.upperBound.rawValue }) == Set(ends))
  }
}
