import NIOCore
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

@Suite struct SegmentRepairTests {
  /// Two replicas of the same entries, with other borders between their segments and other sync marks.
  private struct Replicas {
    static let values = (0..<40).map { "value \($0)" }
    let directories: [TemporaryDirectory]
    let damaged: Log
    let sound: Log

    init() throws {
      directories = [try TemporaryDirectory(), try TemporaryDirectory()]
      var larger = small
      larger.maximumStoreBytes = 2000
      damaged = try Log(directory: directories[0].path, configuration: larger)
      sound = try Log(directory: directories[1].path, configuration: small)
      for value in Self.values {
        for log in [damaged, sound] { try log.add([value]) }
        try damaged.flush()
      }
      try sound.flush()
    }

    var stores: [String] { get throws { try Files.names(damaged.path, ".store") } }

    func repair() throws {
      for (segment, _) in damaged.damage {
        guard var repair = try SegmentRepair(ofSegmentAt: segment, in: damaged) else { continue }
        while let request = try repair.advance() {
          try repair.accept(sound.part(request, before: sound.flushedEnd.nextIndex))
        }
      }
    }
  }

  private func flip(_ path: String, at position: Int) throws {
    let file = try DiskFile(path, .existing)
    let byte = try #require(try file.read(at: UInt64(position), count: 1).getInteger(at: 0, as: UInt8.self))
    try file.write([ByteBuffer(integer: byte ^ 4)], at: UInt64(position))
  }

  private func flip(_ value: String, in log: String) throws {
    for path in try Files.names(log, ".store") {
      if let found = try Files.read(path).firstRange(of: Array(value.utf8)) {
        return try flip(path, at: found.lowerBound)
      }
    }
    Issue.record("no store has \(value)")
  }

  private func scrub(_ log: Log) throws -> [LogError] { try log.dataFiles.compactMap { try log.verify($0) } }

  private func findings(_ directory: String) throws -> [String] {
    var found: [String] = []
    try LogInspector(directory: directory).verify { found += $0.findings.filter { $0.kind == .damage }.map(\.what) }
    return found
  }

  @Test(arguments: 0..<3)
  func `A flipped bit anywhere in a store is found and repaired`(segment: Int) throws {
    let sample = try Replicas()
    defer { withExtendedLifetime(sample) {} }
    let content = try Files.read(sample.stores[segment])
    for position in stride(from: 0, through: try #require(content.lastIndex { $0 != 0 }), by: 37) {
      let replicas = try Replicas()
      let path = try replicas.stores[segment]
      try flip(path, at: position)
      #expect(try scrub(replicas.damaged).map(\.damagedFile) == [path], "byte \(position)")
      try replicas.repair()
      #expect(try scrub(replicas.damaged) == [] && replicas.damaged.damage.isEmpty)
      try replicas.damaged.add(["more"])
      try replicas.damaged.close()
      #expect(try findings(replicas.damaged.path) == [])
      #expect(try Log(directory: replicas.damaged.path, configuration: small).values() == Replicas.values + ["more"])
    }
  }

  @Test func `A read that meets damage notes it`() throws {
    let replicas = try Replicas()
    try flip("value 12", in: replicas.damaged.path)
    #expect(replicas.damaged.damage.isEmpty)
    #expect(throws: LogError.self) { try replicas.damaged.values() }
    #expect(replicas.damaged.damage.count == 1)
    try replicas.repair()
    #expect(try replicas.damaged.values() == Replicas.values)
  }

  @Test func `Damage to every copy costs the entries up to the next one in an index`() throws {
    let replicas = try Replicas()
    for log in [replicas.damaged, replicas.sound] { try flip("value 7", in: log.path) }
    #expect(try scrub(replicas.damaged).count == 1)
    #expect(throws: LogError.self) { try replicas.repair() }
    let unreadable = (0..<40 as Range<UInt64>).filter {
      (try? replicas.damaged.read(from: Offset($0), maximumBytes: 1)) == nil
    }
    // These segments are too small for a second entry in their indexes.
    let next = try replicas.damaged.view().segments[1].base.nextOffset.rawValue
    #expect(next < 40 && unreadable == Array(7..<next))
  }

  @Test func `A checkpoint is repaired from the segment before it, without another member`() throws {
    let replicas = try Replicas()
    try flip(replicas.stores[1], at: StoreHeader.bytes + 3)
    #expect(try scrub(replicas.damaged).count == 1)
    var repair = try #require(try SegmentRepair(ofSegmentAt: replicas.damaged.damage[0].segment, in: replicas.damaged))
    #expect(try repair.advance() == nil)
    #expect(try scrub(replicas.damaged) == [])
  }

  @Test func `Entries that are not committed, or are of another term, are not taken`() throws {
    let replicas = try Replicas()
    try flip("value 39", in: replicas.damaged.path)
    _ = try scrub(replicas.damaged)
    var repair = try #require(try SegmentRepair(ofSegmentAt: replicas.damaged.damage[0].segment, in: replicas.damaged))
    let request = try #require(try repair.advance())
    #expect(request == .entries(from: LogIndex(40)))
    #expect(throws: LogError.self) { try replicas.sound.part(request, before: LogIndex(40)) }
    try replicas.sound.truncate(from: LogIndex(40))
    try replicas.sound.add(["value XX"], term: Term(2))
    try replicas.sound.flush()
    let other = try replicas.sound.part(request, before: LogIndex(41))
    #expect(throws: LogError.self) { try repair.accept(other) }
    // The leader's truncation removes the damage.
    try replicas.damaged.truncate(from: LogIndex(40))
    #expect(try scrub(replicas.damaged) == [])
  }

  @Test func `Damage before entries that the leader has replaced is repaired, so that they can be truncated`() throws {
    let directories = [try TemporaryDirectory(), try TemporaryDirectory()]
    defer { withExtendedLifetime(directories) {} }
    let (damaged, leader) = (try Log(directory: directories[0].path), try Log(directory: directories[1].path))
    let values = (0..<20).map { "value \($0)." + String(repeating: " ", count: 1000) }
    for (index, value) in values.enumerated() {
      try damaged.add([value])
      try leader.add([value], term: Term(index < 15 ? 1 : 2))
    }
    for log in [damaged, leader] { try log.flush() }
    try flip("value 2.", in: damaged.path)
    #expect(throws: LogError.self) { try damaged.truncate(from: LogIndex(16)) }
    var repair = try #require(try SegmentRepair(ofSegmentAt: LogIndex(1), in: damaged))
    while let request = try repair.advance() { try repair.accept(leader.part(request, before: LogIndex(21))) }
    try damaged.truncate(from: LogIndex(16))
    #expect(try damaged.values() == Array(values.prefix(15)))
  }

  @Test func `A replicated log that cannot be truncated for damage fails, and opens with a loss from the damage on`()
    throws
  {
    let replicas = try Replicas()
    let (path, end) = (replicas.damaged.path, replicas.damaged.flushedEnd)
    try #require(try replicas.stores.count > 1)
    try flip("value 2", in: path)
    #expect(throws: LogError.self) { try replicas.damaged.truncate(from: LogIndex(6)) }
    #expect(!replicas.damaged.hasFailed)
    #expect(throws: LogError.self) { try replicas.damaged.truncate(from: LogIndex(6), isReplicated: true) }
    #expect(replicas.damaged.hasFailed)
    try replicas.damaged.close()
    let log = try Log(directory: path, configuration: small) { _ in true }
    #expect(try log.values() == ["value 0", "value 1"])
    #expect(log.recovery.lostThrough == end.lastEntry)
  }

  @Test func `Where the others have removed the damaged entries, the log starts later, once they have expired`() throws
  {
    let replicas = try Replicas()
    let start = try replicas.sound.removeSegments(before: Offset(12))
    try flip("value 3", in: replicas.damaged.path)
    _ = try scrub(replicas.damaged)
    #expect(throws: LogError.self) { try replicas.repair() }
    let end = replicas.damaged.flushedEnd
    try replicas.damaged.append([
      RecordBatch.retention(from: Offset(12), timestamp: .now).stamped(
        index: end.nextIndex, term: end.lastTerm, baseOffset: end.nextOffset, appendTime: .now)
    ])
    try replicas.repair()
    #expect(replicas.damaged.start == start && start.nextOffset > Offset(3))
    try replicas.damaged.close()
    let values = try Log(directory: replicas.damaged.path, configuration: small).values()
    #expect(values == Array(Replicas.values.dropFirst(Int(start.nextOffset.rawValue))))
  }

  @Test func `Only a replicated log gives up a damaged tail, and it knows how far it had reached`() throws {
    let replicas = try Replicas()
    let (path, end) = (replicas.damaged.path, replicas.damaged.flushedEnd)
    try replicas.damaged.close()
    try flip("value 38", in: path)
    // As after a loss of power.
    try Files.remove(path + "/" + EndMark.name)
    #expect(throws: LogError.self) { try Log(directory: path, configuration: small) }
    let log = try Log(directory: path, configuration: small) { _ in true }
    #expect(log.recovery.lostThrough == end.lastEntry)
    #expect(try log.values() == Array(Replicas.values.prefix(38)))
    #expect(try Files.list(path).contains(DamagedTail.copyName))
    try log.append(replicas.sound.read(from: LogIndex(39), maximumBytes: 1 << 20))
    try log.close()
    #expect(try Log(directory: path, configuration: small).values() == Replicas.values)
    #expect(try !Files.list(path).contains(DamagedTail.copyName))
  }

  @Test func `A replicated log opens with a shortened sealed segment and a damaged last checkpoint`() throws {
    let replicas = try Replicas()
    let stores = try replicas.stores
    try replicas.damaged.close()
    try flip(stores[2], at: StoreHeader.bytes + 3)
    try DiskFile(stores[0], .existing).truncate(to: 500)
    let log = try Log(directory: replicas.damaged.path, configuration: small) { _ in true }
    #expect(log.recovery.rebuiltCheckpoint == stores[2] && log.recovery.lostThrough == nil)
    #expect(log.damage.map(\.error.damagedFile) == [stores[0]])
  }
}
