import NIOCore
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// A repair cuts the log before the entries of merges whose inputs are gone.
struct MergeSalvageTests {
  enum Damage: CaseIterable { case overwritten, shortened }

  private let rig: TieredLog
  private let store: any File
  /// Topic 1 has offsets 0 to 4 before this place, and topics 2 and 3 have 0 to 3. Topic 3 is compacted.
  private let position: UInt64

  /// Offsets 0 and 1 are merged before the place of the damage, and 2 and 3 are in a sealed segment.
  init() throws {
    var compacted = TopicSettings()
    compacted.cleanup = .compact
    rig = try TieredLog([TopicSettings(), TopicSettings(), compacted], version: .version3)
    rig.storesFiles = false
    for number: UInt32 in [1, 2, 3, 1, 2, 3] { try rig.write(to: number) }
    try rig.seal()
    for number: UInt32 in [1, 2, 3, 1, 2, 3] { try rig.write(to: number) }
    try rig.append([.mergeChange(.endSegment, timestamp: rig.now)])
    try rig.write(to: 1)
    let last = try #require(rig.log.view().segments.last)
    store = try rig.log.directory.open(Store.name(last.base.nextIndex), .existing)
    position = last.readableEnd.rawValue + UInt64(SyncMark.bytes)
    try rig.write(to: 1)
  }

  private func inflict(_ damage: Damage) throws {
    switch damage {
    case .overwritten: try store.write([ByteBuffer(repeating: 0xFF, count: 40)], at: position)
    case .shortened: try store.truncate(to: position)
    }
  }

  private func cut(in term: Term? = Term(2)) throws -> LogRepair.Outcome {
    try LogRepair(directory: rig.directory.path).run(discardingDamage: true) { _, _, _ in term }
  }

  private func look(in term: Term? = Term(2)) throws -> LogRepair.Outcome {
    try LogRepair(directory: rig.directory.path).run(discardingDamage: false) { _, _, _ in term }
  }

  /// Returns the records that the repair calls missing.
  private func repair(after harm: () throws -> Void) throws -> [String] {
    var missing: [String] = []
    try rig.reopen {
      try harm()
      missing = try cut().missing.map(\.description)
      let again = try look()
      #expect(again.damage == nil && again.damagedFiles.isEmpty && again.unfinished == nil)
    }
    #expect(rig.log.flushedEnd.lastTerm == Term(2))
    rig.term = Term(3)
    _ = try FileKeeper(rig.log).keep(rig.log.derivedState)
    return missing
  }

  private func orphan() throws -> MergedFile { try #require(rig.manifest.files.last { $0.retentionClass == .cluster }) }

  @Test(arguments: Damage.allCases) func `All records before the damage stay, and the log goes on`(
    _ damage: Damage
  ) throws {
    try rig.settle()
    #expect(try repair { try inflict(damage) } == [])
    #expect(try [1, 2, 3].map(rig.offsets) == [[0, 1, 2, 3, 4], [0, 1, 2, 3], [3]])
    for number: UInt32 in [1, 2, 3] { try rig.write(to: number) }
    try rig.seal()
    #expect(try [1, 2, 3].map(rig.offsets) == [[0, 1, 2, 3, 4, 5], [0, 1, 2, 3, 4], [4]])
  }

  @Test func `Records that were deleted after the damage are named, and those of rewritten files stay`() throws {
    let before = rig.manifest.files
    try rig.change(.moveStarts(log: Offset(0), index: LogIndex(0), partitions: [PartitionNumber(2): Offset(3)]))
    try rig.settle()
    #expect(!rig.manifest.files.contains(where: before.contains))
    #expect(try repair { try inflict(.overwritten) } == ["topic t2 partition 0 offsets 0 to 2"])
    #expect(try [1, 2].map(rig.offsets) == [[0, 1, 2, 3, 4], [3]])
  }

  @Test func `A repair that ended before its new entries is reported, and can be repeated`() throws {
    try rig.settle()
    let missing = try repair {
      try inflict(.overwritten)
      _ = try cut()
      try inflict(.shortened)
      #expect(try look().unfinished?.what.contains("--discard-from-damage") == true)
      #expect(try look(in: nil).unfinished == nil)
    }
    #expect(missing == [])
    #expect(try rig.offsets(in: 1) == [0, 1, 2, 3, 4])
  }

  @Test(arguments: [true, false]) func `A damaged block costs only its own records`(isCut: Bool) throws {
    try rig.settle()
    let name = try orphan().name
    let missing = try repair {
      if isCut { try inflict(.overwritten) }
      try rig.log.directory.open(name, .existing).write([ByteBuffer(repeating: 0xFF, count: 8)], at: 20)
    }
    #expect(missing == ["topic t1 partition 0 offsets 2 to 3"])
    #expect(try [1, 2].map(rig.offsets) == [isCut ? [0, 1, 4] : [0, 1, 4, 5], [0, 1, 2, 3]])
    #expect(rig.log.directory.has("damaged-1/" + name))
  }

  @Test func `A sound merged file is read once when another is damaged`() throws {
    let bytes = 500_000
    try rig.write(to: 1, bytes: bytes)
    try rig.seal()
    let compacted = try #require(rig.manifest.files.last { $0.retentionClass == .compacted })
    try rig.log.close()
    try rig.log.directory.open(compacted.name, .existing).write([ByteBuffer(repeating: 0xFF, count: 8)], at: 20)
    let disk = CountingFileSystem()
    let repair = try LogRepair(directory: rig.directory.path, fileSystem: disk)
    let outcome = try repair.run(discardingDamage: true) { _, _, _ in Term(2) }
    #expect(outcome.keptAside != nil)
    #expect((bytes..<2 * bytes).contains(disk.readBytes))
  }

  @Test(arguments: [true, false]) func `Nothing is cut with tiering, or beside other voters`(isTiered: Bool) throws {
    rig.storesFiles = isTiered
    try rig.settle()
    try rig.log.close()
    try inflict(.overwritten)
    let error = #expect(throws: LogError.self) { try cut(in: isTiered ? Term(2) : nil) }
    #expect(error?.description.contains("nothing was cut") == true)
    #expect(try store.size() > position)
  }
}
