import NIOCore
import TestSupport
import Testing

@testable import Archive
@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// The object of a stored file is the only copy of its records.
@Suite struct LostObjectTests {
  enum Harm: CaseIterable { case deleted, flipped, cold }

  /// Three merges. Each makes a file with five records of `a` and of `b`, and one with five of `c`.
  private func archived() async throws -> (node: ArchivedLog, shared: [MergedFile], own: [MergedFile]) {
    let node = try await ArchivedLog.tiered()
    var files: [[MergedFile]] = []
    for _ in 0..<3 {
      for topic in ["a", "b", "c"] { try node.write(5, to: topic) }
      files.append(try await node.tier())
    }
    try #require(files.map(\.count) == [2, 2, 2])
    return (node, files.map { $0[1] }, files.map { $0[0] })
  }

  private func spoil(_ file: MergedFile, of node: ArchivedLog, by harm: Harm) {
    let key = node.key(of: file)
    switch harm {
    case .deleted: node.store.objects[key] = nil
    case .flipped: node.store.flipBit(of: key)
    case .cold:
      node.store.beforeEachRequest { method, asked in
        if method == "GET", asked == key { throw ArchiveError(key, refusal: "403 InvalidObjectState") }
      }
    }
  }

  // MARK: Verifying

  @Test func `An object that is listed and unreadable is replaced in the attempt to store its file`() async throws {
    let node = try await ArchivedLog.withMergedFiles()
    let (archiver, files) = (try await node.archiver(), node.manifest.files)
    let target = archiver.remoteFolder(at: ArchivedLog.url)
    #expect(try await archiver.store(files, in: target).stored == files)
    let key = node.key(of: try #require(files.first))
    let sound = try #require(node.store.objects[key])
    node.store.objects[key] = ByteBuffer(repeating: 0, count: sound.readableBytes)
    #expect(try await archiver.store(files, in: target).stored == files)
    #expect(node.store.objects[key] == sound)
  }

  @Test(arguments: [1, 300, 1 << 20] as [UInt64])
  func `A flip of any byte fails the verification, and a probe finds it again`(partBytes: UInt64) async throws {
    let (node, shared, _) = try await archived()
    let (file, key, remote) = (shared[0], node.key(of: shared[0]), RemoteFiles(node.store, partBytes: partBytes))
    let (folder, sound) = (try #require(node.manifest.stored[file]), try #require(node.store.objects[key]))
    try await remote.verify(file, in: folder)
    for position in stride(from: 0, to: sound.readableBytes, by: 7) {
      var bytes = Array(sound.readableBytesView)
      bytes[position] ^= 0x10
      node.store.objects[key] = ByteBuffer(bytes: bytes)
      let fault = await #expect(throws: ObjectFault.self, "byte \(position)") {
        try await remote.verify(file, in: folder)
      }
      await #expect(throws: ObjectFault.self) { try await remote.probe(file, in: folder, at: fault?.position) }
    }
  }

  @Test func `A refusal is the object's fault only while the store lists it`() async throws {
    let (node, shared, _) = try await archived()
    let (folder, remote) = (try #require(node.manifest.stored[shared[0]]), RemoteFiles(node.store))
    spoil(shared[0], of: node, by: .cold)
    let fault = await #expect(throws: ObjectFault.self) { try await remote.probe(shared[0], in: folder) }
    #expect(fault?.description.hasSuffix("403 InvalidObjectState") == true)
    node.store.beforeEachRequest { _, key in throw ArchiveError(key, refusal: "403 AccessDenied") }
    await #expect(throws: ArchiveError.self) { try await remote.probe(shared[0], in: folder) }
  }

  @Test func `Findings are read back as they were written, and not if a bit flips`() throws {
    var findings = ObjectFindings()
    for (number, kind) in zip(UInt32(0)..., [ObjectFault.Kind.missing, .damaged("a\nb"), .refused("403 größe")]) {
      let file = MergedFile(point: LogIndex(9), number: number, retentionClass: .cluster, bytes: 100, checksum: 7)
      findings.faults[file] = ObjectFault(key: "s3://b/c/\(number)", kind: kind, position: number == 1 ? 5 : nil)
    }
    let bytes = Array(findings.encoded.readableBytesView)
    #expect(ObjectFindings(decoding: ByteBuffer(bytes: bytes)) == findings)
    for position in bytes.indices {
      var changed = bytes
      changed[position] ^= 1
      #expect(ObjectFindings(decoding: ByteBuffer(bytes: changed)) == nil)
    }
  }

  // MARK: Rebuilding

  private func rebuilt(_ file: MergedFile, of node: ArchivedLog) async throws -> ByteBuffer {
    let folder = try #require(node.manifest.stored[file])
    return try await node.archiver().rebuild(file, from: folder, at: ArchivedLog.url).read(at: 0, count: 1 << 20)
  }

  @Test func `Each file is made again from the archive's entries, and leaves nothing on the disk`() async throws {
    let (node, shared, own) = try await archived()
    for file in shared + own {
      let sound = node.store.objects.removeValue(forKey: node.key(of: file))
      #expect(try await rebuilt(file, of: node) == sound)
    }
    #expect(try node.log.directory.fileSystem.names(inDirectory: node.directory.file(MergeReplay.directoryName)) == [])
  }

  @Test(arguments: [false, true])
  func `A file that was made of a stored one is rebuilt, also if that is lost too`(losesInput: Bool) async throws {
    let (node, shared, _) = try await archived()
    try node.commit(.topicChange(.delete(id: TopicID(high: 0, low: 2)), timestamp: node.now))
    let file = try #require(try await node.tier(erases: true).first)
    if losesInput { for input in shared { node.store.objects[node.key(of: input)] = nil } }
    let sound = node.store.objects.removeValue(forKey: node.key(of: file))
    #expect(try await rebuilt(file, of: node) == sound)
  }

  @Test func `A file from before the oldest base cannot be rebuilt`() async throws {
    let (node, shared, _) = try await archived()
    try await node.expireEarlierBases()
    let error = await #expect(throws: ArchiveError.self) { try await rebuilt(shared[0], of: node) }
    #expect(error?.description == "the archive does not have its entries any more")
  }

  // MARK: Restoring

  @Test(arguments: Harm.allCases, [false, true])
  func `A restore keeps the file that it has made, if the object is faulty`(harm: Harm, borrows: Bool) async throws {
    let (node, shared, _) = try await archived()
    spoil(shared[1], of: node, by: harm)
    let restored = try await RestoredLog(from: node.store, borrows: borrows)
    #expect(restored.log.derivedState.manifest.stored.count == (borrows ? 5 : 0))
    for topic in ["a", "b", "c"] { #expect(try await restored.offsets(in: topic) == Array(0..<15)) }
  }

  @Test(arguments: [false, true])
  func `A restore rebuilds a lost file that its base names`(borrows: Bool) async throws {
    let (node, shared, _) = try await archived()
    node.wait(.seconds(2 * 86_400))
    try await node.upload()
    spoil(shared[1], of: node, by: .deleted)
    let restored = try await RestoredLog(from: node.store, borrows: borrows)
    #expect(restored.outcome.faults.count == 1 && restored.outcome.missing.isEmpty)
    #expect(try await restored.offsets(in: "a") == Array(0..<15))
  }

  @Test func `A store that fails during a rebuild does not make the file count as lost`() async throws {
    let (node, shared, _) = try await archived()
    let bases = node.store.objects.keys.filter { $0.contains("/bases/") }
    node.wait(.seconds(2 * 86_400))
    try await node.upload()
    spoil(shared[1], of: node, by: .deleted)
    node.store.beforeEachRequest { method, key in
      if method == "GET", bases.contains(key) { throw ArchiveError("503 SlowDown") }
    }
    await #expect(throws: Outage.self) { try await RestoredLog(from: node.store, skipsMissing: true) }
  }

  @Test(arguments: [[0], [1], [2], [0, 1], [0, 2]], [false, true])
  func `A restore names the records of lost objects, and restores all others on request`(
    lost: [Int], borrows: Bool
  )
    async throws
  {
    let (node, shared, _) = try await archived()
    try await node.expireEarlierBases()
    try node.write(2, to: "a")
    try await node.tier()
    for number in lost { spoil(shared[number], of: node, by: .deleted) }
    let error = await #expect(throws: ArchiveError.self) { try await RestoredLog(from: node.store, borrows: borrows) }
    let description = try #require(error?.description)
    #expect(description.contains("\(shared[lost[0]].name) is missing") && description.contains("--skip-missing"))
    #expect(description.contains("topic b partition 0 offsets \(5 * lost[0]) to "))

    let restored = try await RestoredLog(from: node.store, borrows: borrows, skipsMissing: true)
    let gone = lost.flatMap { UInt64(5 * $0)..<UInt64(5 * $0 + 5) }
    for (topic, count) in [("a", 17), ("b", 15)] as [(String, UInt64)] {
      let missing = restored.outcome.missing.filter { "\($0.topic)" == topic }
      #expect(missing.flatMap { $0.offsets.lowerBound.rawValue..<$0.offsets.upperBound.rawValue } == gone)
      #expect(try await restored.offsets(in: topic) == (0..<count).filter { !gone.contains($0) })
    }
    #expect(try await restored.offsets(in: "c") == Array(0..<15))
    #expect(restored.log.merged.lacking.isEmpty)
  }

  @Test func `A lost object whose records were deleted since does not matter`() async throws {
    let (node, _, own) = try await archived()
    try await node.expireEarlierBases()
    try node.commit(.topicChange(.delete(id: TopicID(high: 0, low: 3)), timestamp: node.now))
    try node.write(2, to: "a")
    try await node.tier()
    spoil(own[1], of: node, by: .deleted)
    let restored = try await RestoredLog(from: node.store)
    #expect(restored.outcome.missing.isEmpty && restored.outcome.faults.isEmpty)
    #expect(try await restored.offsets(in: "a") == Array(0..<17))
  }

  @Test func `A merge of a lost object is not repeated, and its result is taken from the archive`() async throws {
    let (node, shared, _) = try await archived()
    try await node.expireEarlierBases()
    try node.commit(.topicChange(.delete(id: TopicID(high: 0, low: 2)), timestamp: node.now))
    try await node.tier(erases: true)
    spoil(shared[1], of: node, by: .deleted)
    #expect(try await RestoredLog(from: node.store).offsets(in: "a") == Array(0..<15))
  }

  @Test func `Topic log has no gaps, so it starts behind its last lost record`() async throws {
    let node = try await ArchivedLog.tiered()
    var files: [MergedFile] = []
    for round in 0..<3 {
      try node.write(values("round \(round)", 3))
      files += try await node.tier()
    }
    try await node.expireEarlierBases()
    spoil(files[1], of: node, by: .deleted)
    let restored = try await RestoredLog(from: node.store, borrows: false, skipsMissing: true)
    #expect(restored.outcome.missing.map(\.description) == ["topic log partition 0 offsets 0 to 5"])
    #expect(restored.log.derivedState.retainedFrom == Offset(6))
    #expect(try restored.log.read(from: Offset(6), maximumBytes: 1).first?.baseOffset == Offset(6))
  }
}
