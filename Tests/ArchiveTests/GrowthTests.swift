import Foundation
import LogFormat
import ReplicatedState
import Synchronization
import TestSupport
import Testing

@testable import Archive

@Suite struct GrowthTests {
  @Test func `An idle log uploads every five minutes, and leaves one object`() async throws {
    let node = try ArchivedLog()
    try await node.upload(["only"])
    for _ in 0..<3 * 360 {
      node.wait(.seconds(10))
      try await node.upload()
      let until = try #require(try await node.archiver().progress.until)
      #expect(until.advanced(by: ArchiveIndex.idlePause) > node.now)
    }
    #expect(node.store.count(of: "PUT") <= 3 * 12 + 8)
    try await node.archiver().collect(by: Ages(at: node.now))
    #expect(node.store.keys("c/entries").count == 2)
  }

  @Test func `Small pieces are joined by the hour, and each moment restores as before`() async throws {
    let node = try ArchivedLog()
    var times: [Timestamp] = []
    for value in values("value", 36) {
      try await node.upload([value])
      times.append(node.now)
      node.wait(.seconds(299))
    }
    node.wait(.seconds(3600))
    for _ in 0..<2 { try await node.archiver().collect(by: Ages(at: node.now)) }
    #expect(node.store.keys("c/entries").count == 3 && node.findings.isEmpty)
    for count in [1, 7, 12, 13, 14, 36] {
      let restored = try await node.store.restore(to: times[count - 1])
      #expect(restored.values == values("value", count) && restored.outcome.unchained == 0)
    }
  }

  /// By the names alone. The shorter times upload every 10 seconds; the year has fewer pieces in each hour, to save time.
  @Test(arguments: [(1, 10), (10, 10), (100, 10), (8760, 900)] as [(Int64, Int64)])
  func `Uploads leave one object for each hour`(hours: Int64, secondsApart: Int64) {
    func time(_ second: Int64) -> Timestamp { Timestamp(milliseconds: second * 1000) }
    var index = ArchiveIndex(cluster: "c", listing: [:])
    index.add(ArchiveIndex.Base(entries: LogIndex(1)..<LogIndex(1), generation: LogIndex(0), time: time(0)))
    for step in 0..<hours * 3600 / secondsApart {
      let first = LogIndex(UInt64(step) + 1)
      index.add(
        ArchiveIndex.Piece(entries: first..<first.advanced(by: 2), until: time(step * secondsApart), bytes: 300))
    }
    let periods = index.periods
    for group in index.joins(span: .seconds(3600), maximumBytes: 8 << 20, now: time(hours * 3600)) {
      index.add(ArchiveIndex.Piece(joining: group))
    }
    index.remove(Set(index.garbage(before: time(0), oldestFiles: [])))
    #expect(index.pieces.count == hours && index.periods == periods)
  }

  @Test func `Pieces are uploaded four at a time`() async throws {
    let node = try ArchivedLog()
    node.limits.pieceBytes = 200
    try await node.upload(["first"])
    let begun = Atomic(0)
    node.store.beforeEachRequest { _, _ in
      begun.add(1, ordering: .relaxed)
      try await eventually("four uploads run") { begun.load(ordering: .relaxed) >= 4 ? () : nil }
    }
    try await node.upload(values("value", 20))
    let restored = try await node.store.restore()
    #expect(restored.values == ["first"] + values("value", 20) && restored.outcome.unchained == 0)
  }

  @Test func `A crash among parallel uploads leaves the newest moment restorable`() async throws {
    let node = try ArchivedLog()
    node.limits.pieceBytes = 200
    try await node.upload(["first"])
    try node.write(values("value", 8))
    node.store.beforeEachRequest { [unowned store = node.store] method, key in
      guard method == "PUT", key.hasPrefix("c/entries/00000000000000000001-") else { return }
      try await eventually("the others are there") { store.keys("c/entries").count == 4 ? () : nil }
      throw MemoryStore.Refused()
    }
    await #expect(throws: MemoryStore.Refused.self) { try await node.upload() }
    node.store.beforeEachRequest { _, _ in }
    #expect(try await node.store.restore().values == ["first"])
    node.restart()
    try await node.upload()
    #expect(try await node.store.restore().values == ["first"] + values("value", 8))
    #expect(node.findings.isEmpty)
  }

  @Test func `No more merged files are open than the limit`() async throws {
    let node = try await ArchivedLog.withMergedFiles()
    node.limits.openFiles = 1
    let path = node.directory.path
    let counts = Mutex<[Int]>([])
    node.store.beforeEachRequest { _, key in
      guard key.hasPrefix("c/files") else { return }
      let open = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").compactMap {
        try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)")
      }
      counts.withLock { $0.append(open.count { $0.hasPrefix(path) && $0.hasSuffix(".merged") }) }
    }
    try await node.upload()
    let seen = counts.withLock { $0 }
    #expect(seen.count > 1 && seen.allSatisfy { $0 == 1 })
  }
}
