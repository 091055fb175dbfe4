import Archive
import CommitLog
import Foundation
import LogFormat
import NIOCore
import ReplicatedState
import TestSupport
import Testing

/// An archive that a server of cluster version 2 wrote before pieces were chained: two bases, merged files, and pieces with and
/// without entries. `log` and `orders` have 14 records each.
@Suite struct GoldenArchiveTests {
  static let cluster = "e5da67bb3203ae44498dfc72966aa54a"

  static func store(version: Int = 2) throws -> MemoryStore {
    let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Golden/\(version)")
    let keys = try FileManager.default.subpathsOfDirectory(atPath: root.path).filter { $0.count { $0 == "/" } == 2 }
    return MemoryStore(
      Dictionary(
        uniqueKeysWithValues: try keys.map { ($0, ByteBuffer(bytes: try Data(contentsOf: root.appending(path: $0)))) }))
  }

  @Test(arguments: [(nil, 14), (1_798_303_870, 10), (1_798_303_860, 8)] as [(Int64?, Int)])
  func `An archive of version 2 is restored`(second: Int64?, records: Int) async throws {
    let (store, directory) = (try Self.store(), try TemporaryDirectory())
    let log = try Log(directory: directory.path)
    let index = ArchiveIndex(cluster: Self.cluster, listing: try await store.list(""))
    try await Restore(index, in: store, to: second.map { Timestamp(milliseconds: $0 * 1000) }).run(into: log)
    #expect(try log.values() == (1...records).map { "value \($0)" })
    #expect(try log.values(of: "orders") == (1...records).map { "order \($0)" })
    withExtendedLifetime(directory) {}
  }

  /// Commit 1b78e142 wrote it with tiering: 26 stored files, an index of ten of them in `runs/`, and a base from before the first.
  private func tiered() async throws -> (store: MemoryStore, index: ArchiveIndex) {
    let store = try Self.store(version: 3)
    return (store, try #require(ArchiveIndex.all(in: try await store.list("")).first))
  }

  @Test(arguments: [false, true])
  func `An archive of version 3 is restored`(borrows: Bool) async throws {
    let ((store, index), directory) = (try await tiered(), try TemporaryDirectory())
    let log = try Log(directory: directory.path)
    var restore = try Restore(index, in: store, at: "s3://backups/logs", to: nil)
    restore.borrows = borrows
    #expect(try await restore.run(into: log).faults.isEmpty)
    let evicted = log.merged.files.filter(log.merged.isEvicted)
    #expect(evicted.count == (borrows ? 26 : 0))
    for file in evicted {
      try await restore.remoteFiles.download(file, in: try #require(log.merged.folder(of: file)), to: log.merged) { _ in
      }
    }
    for word in ["order", "audit"] {
      #expect(try log.values(of: word + "s") == (1...300).map { "\(word) \($0) \(String(repeating: "x", count: 100))" })
    }
    withExtendedLifetime(directory) {}
  }
}
