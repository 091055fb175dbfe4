import Testing

@testable import CommitLog
@testable import LogFormat

@Suite("The mark of the log's end")
struct EndMarkTests {
  /// Returns the files that a killed process leaves of four entries, after the last three were cut from the store but
  /// for `extra` bytes.
  private func shortened(by extra: Int = 0) throws -> TemporaryDirectory {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: medium)
    let kept = [log.next(["a"])]
    try log.append(kept)
    for value in ["b", "c", "d"] { try log.add([value]) }
    try log.flush()
    let copy = try Files.copy(directory.path)
    let store = try #require(try Files.names(copy.path, ".store").last)
    try Files.write(store, Array(try Files.read(store).prefix(Files.firstBatch + kept[0].byteCount + extra)))
    return copy
  }

  private func lostIndex(_ directory: TemporaryDirectory) throws -> UInt64? {
    let log = try Log(directory: directory.path, configuration: medium)
    try log.close()
    return log.recovery.lostThrough?.index.rawValue
  }

  @Test("a last segment that was shortened is no torn write", arguments: [0, 7])
  func found(bytesOfNextBatch: Int) throws {
    let directory = try shortened(by: bytesOfNextBatch)
    var damage: [LogFinding] = []
    try LogInspector(directory: directory.path).verify { damage += $0.findings.filter { $0.kind == .damage } }
    #expect(damage.count == 1 && damage.first?.what.contains("synced up to index 4 of term 1") == true)
    #expect(try lostIndex(directory) == 4)
  }

  @Test("the loss is remembered through restarts and cuts, until the log is as up to date as it was")
  func remembered() throws {
    let directory = try shortened()
    func change(_ body: (Log) throws -> Void) throws {
      let log = try Log(directory: directory.path, configuration: medium)
      try body(log)
      try log.close()
    }
    try change { try $0.add(["b"]) }
    try change { try $0.truncate(from: LogIndex(2)) }
    #expect(try lostIndex(directory) == 4)
    try change { try $0.add([], term: Term(2)) }
    #expect(try lostIndex(directory) == nil)
  }

  @Test("a repair accepts the loss only when it is told to discard")
  func repaired() throws {
    let directory = try shortened()
    #expect(try LogRepair(directory: directory.path).run(discardingDamage: false).damage != nil)
    #expect(try lostIndex(directory) == 4)
    #expect(try LogRepair(directory: directory.path).run(discardingDamage: true).cutTo?.nextIndex == LogIndex(2))
    #expect(try lostIndex(directory) == nil)
  }

  @Test(
    "a mark that is missing, as in the log of an earlier release, or damaged says nothing", arguments: [true, false])
  func silent(isMissing: Bool) throws {
    let directory = try shortened()
    let path = directory.path + "/" + EndMark.name
    var bytes = try Files.read(path)
    bytes[8] ^= 0x40
    if isMissing { try Files.remove(path) } else { try Files.write(path, bytes) }
    #expect(try lostIndex(directory) == nil)
  }
}
