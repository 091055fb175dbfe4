import Foundation
import NIOCore
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// Small batches of a segment are copied from a mapping.
struct MappedReadTests {
  private static let count = 40
  private let tiered: TieredLog
  private let store: Store

  init() throws {
    tiered = try TieredLog([TopicSettings(), TopicSettings()])
    tiered.storesFiles = false
    for _ in 0..<Self.count {
      try tiered.write(to: 1, bytes: 100)
      try tiered.write(to: 2, bytes: 20_000)
    }
    store = try #require(try tiered.log.view().segments.last?.open()).store
  }

  private func read(from offset: UInt64 = 0, maximumBytes: Int = 1 << 20) throws -> [JoinedBatches] {
    try tiered.log.readJoined(PartitionNumber(1), from: Offset(offset), maximumBytes: maximumBytes)
  }

  private func position(of offset: UInt64) throws -> UInt64 {
    let index = try #require(try tiered.log.view().segments.last?.open()).partitions
    return try #require(index.batches(of: PartitionNumber(1), from: Offset(offset), limit: 1).first).position.rawValue
  }

  private var isMapped: Bool {
    get throws { try String(contentsOfFile: "/proc/self/maps", encoding: .utf8).contains(store.file.path) }
  }

  /// The kernel counts them for each thread, and a test that does not suspend stays on its thread.
  private func readCalls() throws -> Int {
    let lines = try String(contentsOfFile: "/proc/thread-self/io", encoding: .utf8).split(separator: "\n")
    return try #require(lines.first { $0.hasPrefix("syscr") }.flatMap { Int($0.split(separator: " ")[1]) })
  }

  @Test func `Scattered batches come in one buffer, without a system call for each`() throws {
    let before = try readCalls()
    let found = try read()
    #expect(try readCalls() - before < Self.count / 2)
    #expect(found.count == 1 && found[0].map(\.baseOffset.rawValue) == Array(0..<UInt64(Self.count)))
    let size = found[0].byteCount / Self.count
    #expect(try read(from: 3, maximumBytes: 10 * size + 1).joined().map(\.baseOffset.rawValue) == Array(3..<13))
  }

  @Test func `Batches that have left the page cache are the same`() throws {
    store.file.evict()
    let cold = try read()
    #expect(cold.joined().count { _ in true } == Self.count)
    #expect(try cold == read())
  }

  @Test(arguments: [0, 5, 12, 18, 32, 100] as [UInt64], [false, true])
  func `A damaged batch is never served`(byte: UInt64, isMappedFirst: Bool) throws {
    if isMappedFirst { _ = try read() }
    let position = try position(of: 20) + byte
    let old = try #require(try store.file.read(at: position, count: 1).readableBytesView.first)
    try store.file.write([ByteBuffer(integer: ~old)], at: position)
    #expect(try read().last?.nextOffset == Offset(20))
    #expect(throws: LogError.self) { try read(from: 20) }
  }

  /// A disk that fails raises the same signal.
  @Test func `A copy beyond the end of a shortened file fails, and the process goes on`() throws {
    let size = try store.file.size()
    var reader = try #require((store.file as? DiskFile)?.cachedPages(length: Int(size))).reader(to: position(of: 30))
    let source = try position(of: 20)
    let target = UnsafeMutableRawBufferPointer.allocate(byteCount: 100, alignment: 1)
    defer { target.deallocate() }
    let before = reader.copy(from: source, to: target)
    try store.file.truncate(to: 4096)
    let after = (0..<2).map { _ in reader.copy(from: source, to: target) }
    #expect(before && after == [false, false])
  }

  @Test func `A store stays mapped only while it is read and exists`() throws {
    _ = try read(maximumBytes: 1)
    #expect(try !isMapped)
    _ = try read()
    #expect(try isMapped)
    tiered.log.cache.mapped.releaseIdle(at: .now() + .seconds(2))
    #expect(try !isMapped)
    _ = try read()
    try tiered.seal()
    #expect(try !tiered.log.directory.has(Store.name(store.header.base.nextIndex)) && !isMapped)
  }
}
