import NIOCore
import TestSupport
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

@Suite struct ChunkCacheTests {
  private static let file = MergedFile(point: LogIndex(1), number: 0, retentionClass: .cluster, bytes: 1, checksum: 0)
  private static let start = NIODeadline.uptimeNanoseconds(0)

  /// Returns a cache limited to 16 chunks and 4 requests.
  private func makeCache() -> ChunkCache {
    var limits = ChunkCache.Limits()
    (limits.capacityBytes, limits.chunkBytes, limits.width) = (16 * 64, 64, 4)
    return ChunkCache(limits)
  }

  private func chunks(_ numbers: Range<UInt64>) -> [RemoteChunk] {
    numbers.map { RemoteChunk(file: Self.file, range: $0 * 64..<$0 * 64 + 64) }
  }

  @Test func `Readers share a load, and pass read-ahead, which leaves them a request and half the memory`() {
    var cache = makeCache()
    cache.readAhead(chunks(0..<20), at: Self.start)
    #expect(cache.nextLoads() == chunks(0..<3))
    for _ in 0..<2 { #expect(cache.demand(chunks(7..<8), at: Self.start) == .wait(chunks(7..<8))) }
    #expect(cache.nextLoads() == chunks(7..<8))
    var (loading, loaded) = (chunks(0..<3) + chunks(7..<8), 0)
    while let chunk = loading.popLast() {
      cache.finish(chunk, with: .success(ByteBuffer()), at: Self.start)
      (loading, loaded) = (loading + cache.nextLoads(), loaded + 1)
    }
    #expect(loaded == 8 && cache.demand(chunks(0..<8), at: Self.start) == .wait([]))
  }

  @Test func `A failure is told to readers for a second, and then asked for again`() {
    var cache = makeCache()
    _ = cache.demand(chunks(0..<1), at: Self.start)
    for chunk in cache.nextLoads() { cache.finish(chunk, with: .failure(LogError.closed), at: Self.start) }
    #expect(
      cache.demand(chunks(0..<1), at: Self.start)
        == .failed(chunks(0..<1)[0], why: "the log is closed", isDamage: false))
    #expect(cache.demand(chunks(0..<1), at: Self.start + .seconds(1)) == .wait(chunks(0..<1)) && cache.heldBytes == 0)
  }

  @Test func `Readers are turned away while the store answers none`() {
    var cache = makeCache()
    let answers = chunks(0..<20).map { cache.demand([$0], at: Self.start) }
    #expect(answers.count { $0 == .busy } == 8)
  }

  @Test(arguments: 0..<20 as Range<UInt64>) func `Random readers never exceed the bounds, and each is served`(
    seed: UInt64
  ) {
    var (cache, random, loading, now) = (makeCache(), SeededGenerator(seed: seed), [RemoteChunk](), Self.start)
    for _ in 0..<500 {
      let first = UInt64.random(in: 0..<60, using: &random)
      now = now + .milliseconds(.random(in: 0..<900, using: &random))
      switch Int.random(in: 0..<6, using: &random) {
      case 0: _ = cache.demand(chunks(first..<first + 2), at: now)
      case 1: cache.readAhead(chunks(first..<first + 9), at: now)
      case 2: _ = cache.take(chunks(first..<first + 1)[0])
      case 3: cache.reject(chunks(first..<first + 1)[0], why: "rot")
      default:
        guard let chunk = loading.popLast() else { break }
        cache.finish(chunk, with: first < 6 ? .failure(LogError.closed) : .success(ByteBuffer()), at: now)
      }
      loading += cache.nextLoads()
      #expect(loading.count <= 4 && cache.heldBytes <= 16 * 64, "seed \(seed)")
    }
    while let chunk = loading.popLast() {
      cache.finish(chunk, with: .success(ByteBuffer()), at: now)
      loading += cache.nextLoads()
    }
    #expect(cache.demand(chunks(99..<100), at: now) == .wait(cache.nextLoads()), "seed \(seed)")
  }
}
