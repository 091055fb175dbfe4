import Archive
import CommitLog
import Foundation
import NIOCore
import TestSupport
import Testing

/// An archive that a server of cluster version 2 wrote before pieces were chained: two bases, merged files, and pieces with and
/// without entries. `log` and `orders` have 14 records each.
@Suite struct GoldenArchiveTests {
  static let cluster = "e5da67bb3203ae44498dfc72966aa54a"

  static func store() throws -> MemoryStore {
    let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Golden/2")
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
}
