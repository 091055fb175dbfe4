import NIOCore
import Synchronization
import TestSupport
import Testing

@testable import Archive
@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

@Suite struct RunIndexObjectsTests {
  private static let folder = ArchiveFolder(name: "c")

  struct Row: Sendable, CustomTestStringConvertible {
    var testDescription: String
    /// One file for each point.
    var objects: [ClosedRange<UInt64>]
    var bytes: UInt64 = 1000
    var stored: ClosedRange<UInt64>
    var useful: [ClosedRange<UInt64>]
    var upload: ClosedRange<UInt64>?
  }

  @Test(arguments: [
    Row(testDescription: "none yet", objects: [], stored: 1...9, useful: [], upload: 1...9),
    Row(testDescription: "up to date", objects: [1...9], stored: 1...9, useful: [1...9]),
    Row(testDescription: "the last grows", objects: [1...9], stored: 1...20, useful: [1...9], upload: 1...20),
    Row(testDescription: "it is full", objects: [1...256], stored: 1...300, useful: [1...256], upload: 257...300),
    Row(
      testDescription: "it is large", objects: [1...9], bytes: 6 << 20, stored: 1...20, useful: [1...9], upload: 10...20
    ),
    Row(testDescription: "one within another", objects: [1...9, 1...20, 3...20], stored: 1...20, useful: [1...20]),
    Row(testDescription: "a quarter is left", objects: [1...100], stored: 76...100, useful: [1...100]),
    Row(testDescription: "less is left", objects: [1...100], stored: 77...100, useful: [], upload: 77...100),
    Row(testDescription: "all have expired", objects: [1...9, 10...20], stored: 10...20, useful: [10...20]),
    Row(testDescription: "an early base", objects: [1...9, 1...200], stored: 1...9, useful: [1...9]),
  ])
  func `Objects are read, deleted and uploaded by their names`(row: Row) {
    func points(_ range: ClosedRange<UInt64>) -> ClosedRange<LogIndex> {
      LogIndex(range.lowerBound)...LogIndex(range.upperBound)
    }
    var listing: [String: UInt64] = ["c/runs/notes": 1, "c/runs/1-9-9-7": 1, "c/runs/9-1-0-7": 1]
    for range in row.objects {
      let object = RunIndexObjects.Object(points: points(range), fileCount: range.count, checksum: 7, bytes: row.bytes)
      listing[Self.folder.key(object.name)] = row.bytes
    }
    let files = row.stored.reversed().map {
      MergedFile(point: LogIndex($0), number: 0, retentionClass: .cluster, bytes: 100, checksum: 0)
    }
    let objects = RunIndexObjects(in: Self.folder, listing: listing, stored: files)
    #expect(objects.useful.map(\.points) == row.useful.map(points))
    #expect(Set(objects.obsolete.map(\.points)) == Set(row.objects.filter { !row.useful.contains($0) }.map(points)))
    #expect(objects.filesToUpload.map(\.point.rawValue) == row.upload.map(Array.init) ?? [])
  }

  /// The golden archive's log with its files stored, and archived.
  private func tiered() async throws -> ArchivedLog {
    let node = try await ArchivedLog.withMergedFiles()
    let (archiver, files) = (try await node.archiver(), node.log.derivedState.manifest.files)
    let target = archiver.remoteFolder(at: "s3://archive")
    #expect(try await archiver.store(files, in: target).stored == files)
    for entry in [RecordBatch(clusterVersion: .version3), .mergeChange(.stored(target, files), timestamp: node.now)] {
      let end = node.log.acceptedEnd
      try node.log.append([
        entry.stamped(index: end.nextIndex, term: end.lastTerm, baseOffset: end.nextOffset, appendTime: node.now)
      ])
    }
    try node.log.flush()
    _ = try FileKeeper(node.log).keep(node.log.derivedState)
    try await node.upload(["last"])
    return node
  }

  /// - Returns: the number of requests for files.
  private func restore(_ node: ArchivedLog) async throws -> Int {
    let (directory, keys) = (try TemporaryDirectory(), Keys())
    defer { withExtendedLifetime(directory) {} }
    let log = try Log(directory: directory.path)
    let index = ArchiveIndex(cluster: "c", listing: try await node.store.list(""))
    node.store.beforeEachRequest { _, key in keys.all.withLock { $0.append(key) } }
    #expect(try await Restore(index, in: node.store, to: nil).run(into: log).faults.isEmpty)
    for file in try #require(node.log.merged.files.isEmpty ? nil : node.log.merged.files) {
      #expect(try log.merged.isEvicted(file) && log.merged.runs(of: file) == node.log.merged.runs(of: file))
    }
    return keys.all.withLock { $0.count { $0.hasPrefix("c/files/") } }
  }

  private final class Keys: Sendable {
    let all = Mutex<[String]>([])
  }

  @Test func `A restore asks for no stored file`() async throws {
    let node = try await tiered()
    #expect(try await restore(node) == 0)
    try await node.checkAndUpload()
    try await node.archiver().collect(by: Ages(at: node.now))
    #expect(node.findings.isEmpty && node.store.keys("c/runs/").count == 1)
  }

  @Test(arguments: [nil, "", "something else"])
  func `Without a sound index, a restore reads the directory of each file`(content: String?) async throws {
    let node = try await tiered()
    node.store.objects[try #require(node.store.keys("c/runs/").first)] = content.map { ByteBuffer(string: $0) }
    #expect(try await restore(node) == node.log.merged.files.count)
  }

  @Test func `An index does not hide that a stored file is missing`() async throws {
    let node = try await tiered()
    let key = try #require(node.store.keys("c/files/").first)
    node.store.objects[key] = nil
    let error = await #expect(throws: ArchiveError.self) { try await restore(node) }
    #expect(error?.description.contains("\(key) is missing") == true)
  }

  @Test func `A collection deletes an index whose files have gone`() async throws {
    let node = try await tiered()
    let (kept, stale) = (node.store.keys("c/runs/"), "c/runs/00000000000000000001-00000000000000000002-2-7")
    node.store.objects[stale] = ByteBuffer(string: "old")
    try await node.archiver().collect(by: Ages(at: node.now))
    #expect(node.store.keys("c/runs/") == kept)
  }
}
