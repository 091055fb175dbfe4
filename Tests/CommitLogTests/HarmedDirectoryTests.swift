import Glibc
import NIOCore
import Synchronization
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// A log with merged files, a state file and a copy of its head, whose files something else has harmed.
struct HarmedDirectoryTests {
  private let disk = CountingFileSystem()
  private let rig: TieredLog
  private var path: String { rig.directory.path }

  /// Offsets 0 to 3 are merged, and 4 is in the only segment.
  init() throws {
    rig = try TieredLog(
      [TopicSettings()], version: .version5, fileSystem: disk, hasStateFiles: true)
    rig.storesFiles = false
    let offsets = [PartitionNumber(1): CommittedOffset(offset: 1)]
    try rig.append([.groupChanges(GroupChanges([("g", .offsets(offsets))]), timestamp: rig.now)])
    for _ in 0..<2 {
      try rig.write(to: 1)
      try rig.write(to: 1)
      try rig.seal()
    }
    try rig.write(to: 1)
    try rig.log.copyHead(forStartBefore: rig.log.flushedEnd.nextIndex)
  }

  private func file(_ suffix: String) throws -> String { try #require(Files.names(path, suffix).first) }

  private func contents() throws -> [String: [UInt8]?] {
    let names = try Files.list(path).filter { $0 != DirectoryLock.name }
    return Dictionary(uniqueKeysWithValues: names.map { ($0, try? Files.read("\(path)/\($0)")) })
  }

  private func findings() throws -> [LogFinding] {
    var findings: [LogFinding] = []
    try LogInspector(directory: path, fileSystem: disk).verify { findings += $0.findings }
    return findings
  }

  private func repair(
    discarding: Bool, otherVoters: [String] = [], on fileSystem: (any FileSystem)? = nil
  ) throws -> LogRepair.Outcome {
    let standing = LogRepair.Standing(
      otherVoters: otherVoters, otherMembers: otherVoters, areOthersGone: false, clusterID: "c",
      vote: ByteBuffer(string: "new"))
    return try LogRepair(directory: path, fileSystem: fileSystem ?? disk).run(
      discardingDamage: discarding, term: { _, _, _ in Term(2) }, standing: { _, _ in standing })
  }

  private func expectRefusal(_ attempt: () throws -> Any) throws {
    let before = try contents()
    #expect(throws: LogError.self) { try attempt() }
    #expect(try contents() == before)
  }

  @Test(arguments: [Store.suffix, StateFile.suffix, "meta", "vote"])
  func `Refusals change nothing, and the file that is put back brings everything back`(suffix: String) throws {
    try rig.reopen {
      let file = try file(suffix)
      let bytes = try Files.read(file)
      try Files.remove(file)
      try Files.write(path + "/unfinished.new", [1])
      #expect(try findings().contains { $0.kind == .damage })
      try expectRefusal { try Log(directory: path) }
      try expectRefusal { try repair(discarding: false, otherVoters: ["b"]) }
      if suffix != Store.suffix { try expectRefusal { try repair(discarding: true, otherVoters: ["b"]) } }
      try Files.write(file, bytes)
    }
    #expect(try rig.offsets(in: 1) == [0, 1, 2, 3, 4])
  }

  @Test func `An opening that its caller drops has changed nothing`() throws {
    try rig.reopen {
      let store = try file(Store.suffix)
      try Files.write(store, Files.read(store) + [1, 2, 3])
      let before = try contents()
      #expect(try Log.Opening(directory: path).found.report.tornTail != nil)
      #expect(try contents() == before)
    }
  }

  @Test(arguments: [StateFile.suffix, "meta", "vote"])
  func `A sole voter gets all records back, and the damaged file is kept`(suffix: String) throws {
    let before = (incarnation: rig.log.metadata.incarnation, files: rig.manifest.files)
    let losesTables = suffix == StateFile.suffix
    try rig.reopen {
      let file = try file(suffix)
      let damaged = try Files.read(file).map { $0 ^ 1 }
      try Files.write(file, damaged)
      if losesTables { try expectRefusal { try repair(discarding: false) } }
      let mended = try #require(try repair(discarding: losesTables).repaired.first)
      #expect(mended.what.contains("consumer groups") == losesTables)
      #expect(try Files.read(path + "/damaged-1" + file.dropFirst(path.count)) == damaged)
      #expect(try findings().isEmpty)
    }
    #expect(rig.log.metadata.incarnation == before.incarnation && rig.manifest.files == before.files)
    #expect((rig.log.vote == ByteBuffer(string: "new")) == (suffix == "vote"))
    try rig.write(to: 1)
    try rig.seal()
    #expect(try rig.offsets(in: 1) == [0, 1, 2, 3, 4, 5])
  }

  @Test func `Without any store, the merged records come back from the copy of the head`() throws {
    try rig.reopen {
      try Files.remove(file(Store.suffix))
      #expect(try repair(discarding: true).cutTo != nil)
    }
    #expect(try rig.offsets(in: 1) == [0, 1, 2, 3])
  }

  @Test(arguments: [Store.suffix, StateFile.suffix, HeadCopy.suffix, MergedFile.suffix, "meta", "vote"])
  func `A repair takes no error of the system for damage`(suffix: String) throws {
    try rig.reopen {
      disk.unreadableName.withLock { $0 = suffix }
      defer { disk.unreadableName.withLock { $0 = nil } }
      let before = try contents()
      let error = #expect(throws: LogError.self) { try repair(discarding: true) }
      #expect(error?.isOfSystem == true && error?.unusableFile?.hasSuffix(suffix) == true)
      #expect(try contents() == before)
    }
  }

  @Test func `A running log keeps unreadable files, and forgets the errors when they pass`() throws {
    let keeper = FileKeeper(rig.log)
    let segment = rig.log.start.nextIndex
    disk.unreadableName.withLock { $0 = "/0000" }
    #expect(throws: LogError.self) { try rig.offsets(in: 1) }
    _ = try keeper.keep(rig.log.derivedState)
    #expect(!rig.log.merged.unreadable.isEmpty && !rig.log.merged.lacking.isEmpty)
    var repair = try #require(try SegmentRepair(ofSegmentAt: segment, in: rig.log))
    #expect(throws: repair.damage) { try repair.advance() }
    disk.unreadableName.withLock { $0 = nil }
    _ = try keeper.keep(rig.log.derivedState)
    #expect(try SegmentRepair(ofSegmentAt: segment, in: rig.log) == nil)
    #expect(rig.log.merged.lacking.isEmpty && rig.log.damage.isEmpty)
  }

  @Test(arguments: [Store.suffix, StateFile.suffix, MergedFile.suffix, "meta", "vote"])
  func `A repair gives nothing up for an error of the disk`(suffix: String) throws {
    try rig.reopen {
      disk.unreadableErrno.withLock { $0 = EIO }
      disk.unreadableName.withLock { $0 = suffix }
      defer { disk.unreadableName.withLock { $0 = nil } }
      try expectRefusal { try repair(discarding: true) }
    }
  }

  @Test func `A merged file that the disk fails to read is fetched, unless the error passes`() throws {
    let keeper = FileKeeper(rig.log)
    disk.unreadableErrno.withLock { $0 = EIO }
    disk.unreadableName.withLock { $0 = MergedFile.suffix }
    #expect(throws: LogError.self) { try rig.offsets(in: 1) }
    #expect(try keeper.keep(rig.log.derivedState) == .fetch(rig.log.merged.lacking))
    #expect(rig.log.merged.unreadable.isEmpty)
    let file = try #require(rig.manifest.files.first)
    #expect(try LogInspector(directory: path, fileSystem: disk).verify(file)?.diskError != nil)
    disk.unreadableName.withLock { $0 = nil }
    _ = try keeper.keep(rig.log.derivedState)
    #expect(rig.log.merged.lacking.isEmpty)
  }

  /// Begins a second segment that has a state file of its own.
  private func addSegment() throws {
    try rig.append([.mergeChange(.endSegment, timestamp: rig.now)])
    try rig.write(to: 1)
    try rig.log.saveState(forStartBefore: rig.log.flushedEnd.nextIndex)
    try #require(Files.names(path, StateFile.suffix).count == 2)
  }

  /// Flips a bit in the last record of a store.
  private func damageRecord(in store: String) throws {
    var bytes = try Files.read(store)
    let value = try #require(bytes.ranges(of: [UInt8](repeating: 7, count: 100)).last)
    bytes[value.lowerBound] ^= 1
    try Files.write(store, bytes)
  }

  @Test func `A partial state needs the flag even beside a sound later one`() throws {
    try addSegment()
    try rig.reopen {
      try Files.remove(file(StateFile.suffix))
      let before = try contents()
      #expect(try repair(discarding: false).lostState != nil)
      #expect(try contents() == before)
      let outcome = try repair(discarding: true)
      #expect(outcome.cutTo == nil && outcome.repaired.contains { $0.what.contains("consumer groups") })
      #expect(try findings().isEmpty)
    }
    #expect(try rig.offsets(in: 1) == [0, 1, 2, 3, 4, 5])
  }

  @Test func `Damage in a sealed segment does not keep the vote from being rebuilt, and a cut keeps the states`() throws
  {
    try addSegment()
    try rig.reopen {
      try damageRecord(in: file(Store.suffix))
      try Files.remove(file("vote"))
      let outcome = try repair(discarding: false)
      #expect(outcome.damage != nil && outcome.repaired.count == 1)
      _ = try Log.Opening(directory: path)
      let aside = try #require(try repair(discarding: true).keptAside)
      #expect(try Files.names(aside, StateFile.suffix).count == 2)
    }
  }

  @Test func `A store that a server removes during a verification is no finding`() throws {
    try addSegment()
    try rig.reopen {
      let inspector = try LogInspector(directory: path)
      try Store.removeFiles(base: inspector.bases[0], in: Directory(existing: path, in: disk))
      try inspector.verify { #expect($0.findings.isEmpty) }
    }
  }

  @Test func `A store from the copy of a head forgets no members, even without the end mark`() throws {
    try rig.log.close()
    try Files.remove(file(Store.suffix))
    try Files.remove(path + "/" + EndMark.name)
    try expectRefusal { try LogRepair(directory: path).run(discardingDamage: true, forgotten: { _ in ["b"] }) }
    #expect(try repair(discarding: true).cutTo != nil)
  }

  @Test(arguments: [HeadCopy.suffix, "meta", "vote", "lock"])
  func `A repair neither copies nor changes the target of a link`(suffix: String) throws {
    try rig.log.close()
    let link = try file(suffix)
    let secret = Array("secret".utf8)
    try Files.write(path + "/target", secret)
    try Files.remove(link)
    try #require(symlink("target", link) == 0)
    try expectRefusal { try repair(discarding: true) }
    #expect(try Files.read(path + "/target") == secret)
  }

  @Test func `A log opens with a linked store`() throws {
    try rig.reopen {
      let store = try file(Store.suffix)
      try #require(rename(store, path + "/target") == 0 && symlink("target", store) == 0)
    }
    #expect(try rig.offsets(in: 1) == [0, 1, 2, 3, 4])
  }

  @Test(.enabled(if: geteuid() == 0, "only root can give files away"))
  func `A server may run as root in a user's directory, and keeps its files while it runs`() throws {
    try rig.reopen { try #require(chown(path, 1234, 4321) == 0) }
    #expect(try FileOwnership(directory: path).findings().isEmpty)
    #expect(throws: LogError.self) { try LogRepair(directory: path) }
    #expect(try DirectoryOwner.isRoots(file("meta")))
  }

  @Test(.enabled(if: geteuid() == 0, "only root can give files away"))
  func `Root's files get the directory's owner, and those of an earlier repair are mended`() throws {
    func owners() throws -> Set<[UInt32]> {
      Set(
        try Files.list(path).filter { $0 != "notes" }.map { name in
          var status = stat()
          stat("\(path)/\(name)", &status)
          return [status.st_uid, status.st_gid]
        })
    }
    try rig.reopen {
      try Files.write(path + "/notes", [1])
      try Files.remove(file("vote"))
      try #require(chown(path, 1234, 4321) == 0 && chown(path + "/meta", 1234, 4321) == 0)
      let found = try FileOwnership(directory: path).findings().map(\.file)
      #expect(try found.contains(file(Store.suffix)) && !found.contains(path + "/notes"))
      _ = try repair(discarding: false, on: DiskFileSystem())
      #expect(try owners() == [[1234, 4321]])
    }
  }
}
