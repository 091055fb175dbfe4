import CommitLog
import LogFormat
import ReplicatedState
import Synchronization
import TestSupport
import Testing

@testable import Archive

@Suite struct RestoreTests {
  private let expected = (1...14).map { "value \($0)" }
  private let cluster = GoldenArchiveTests.cluster

  @Test func `A restore waits out an outage, and fetches nothing twice`() async throws {
    let (sound, store) = (try GoldenArchiveTests.store(), try GoldenArchiveTests.store())
    _ = try await sound.restore()
    let requests = Atomic(0)
    let served = Atomic(0)
    store.beforeEachRequest { method, _ in
      if 4..<100 ~= requests.add(1, ordering: .relaxed).newValue { throw MemoryStore.Refused() }
      if method == "GET" { served.add(1, ordering: .relaxed) }
    }
    #expect(try await store.restore().values == expected)
    let count = served.load(ordering: .relaxed)
    #expect(count == sound.count(of: "GET"))
  }

  @Test func `A restore gives up on a store that stays away, and on an object that is forbidden`() async throws {
    let (store, directory) = (try GoldenArchiveTests.store(), try TemporaryDirectory())
    let index = ArchiveIndex(cluster: cluster, listing: try await store.list(""))
    store.beforeEachRequest { method, _ in if method == "GET" { throw MemoryStore.Refused() } }
    await #expect(throws: MemoryStore.Refused.self) { try await store.restore() }
    store.beforeEachRequest { _, _ in throw MemoryStore.Refused() }
    var timeouts = Restore.Timeouts()
    timeouts.outage = .zero
    await #expect(throws: Outage.self) {
      try await Restore(index, in: store, to: nil, timeouts: timeouts).run(into: Log(directory: directory.path))
    }
  }

  @Test(arguments: ["bases", "files"], [false, true])
  func `The base before stands in for one that is damaged or lacks a file`(kind: String, isLost: Bool) async throws {
    let store = try GoldenArchiveTests.store()
    let key = try #require(store.keys("\(cluster)/\(kind)").last)
    store.beforeEachRequest { [unowned store] _, asked in if isLost, asked == key { store.objects[key] = nil } }
    store.flipBit(of: key)
    let restored = try await store.restore()
    #expect(restored.values == expected)
    #expect(restored.outcome.faults.count == 1 && restored.outcome.faults[0].hasPrefix(key))
  }

  @Test func `A damaged piece is named`() async throws {
    let store = try GoldenArchiveTests.store()
    let key = try #require(store.keys("\(cluster)/entries/00000000000000000045").first)
    store.flipBit(of: key)
    let error = await #expect(throws: ArchiveError.self) { try await store.restore() }
    #expect(error?.description.hasPrefix("\(key) is damaged") == true)
  }

  @Test func `A restore goes on when its pieces are joined and deleted under it`() async throws {
    let (node, directory) = (try ArchivedLog(), try TemporaryDirectory())
    for value in values("value", 5) { try await node.upload([value]) }
    let restore = try Restore(await node.archiver().index, in: node.store, to: nil)
    node.wait(.seconds(3600))
    for _ in 0..<2 { try await node.archiver().collect(by: Ages(at: node.now)) }
    #expect(node.store.keys("c/entries").count == 1)
    let log = try Log(directory: directory.path)
    #expect(try await restore.run(into: log).faults.isEmpty)
    #expect(try log.values() == values("value", 5))
    withExtendedLifetime(directory) {}
  }
}
