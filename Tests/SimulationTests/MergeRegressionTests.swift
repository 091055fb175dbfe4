import CommitLog
import LogFormat
import NIOCore
import ReplicatedState
import SimulatorCore
import Testing

@testable import Archive

/// Faults that rare seeds of the merge simulation have found. They are scripted, so that no change can shift them.
@Suite struct MergeRegressionTests {
  /// Entry N is appended at second N.
  private func stamped(_ entries: [RecordBatch]) -> [RecordBatch] {
    zip(1..., entries).map { (number: Int64, entry: RecordBatch) in
      entry.stamped(index: LogIndex(UInt64(number)), term: Term(1), baseOffset: Offset(0), appendTime: second(number))
    }
  }

  private func second(_ number: Int64) -> Timestamp { Timestamp(milliseconds: 1000 * number) }

  @Test("a read of a store that was shortened in the middle of a batch ends")
  func shortenedStore() throws {
    let disk = SimulatedDisk(seed: 0)
    let configuration = Log.Configuration(
      maximumStoreBytes: 8192, maximumIndexBytes: 256, preallocationBytes: 2048, zeroedAheadBytes: 0, reserveBytes: 0,
      tailCacheBytes: 0)
    let log = try Log(directory: "/data", configuration: configuration, fileSystem: disk)
    let partition = PartitionNumber(1)
    let value = [UInt8](repeating: 0xAB, count: 400)
    var builder = TopicBatch.Builder()
    builder.append(TopicRecord(value: ByteBuffer(bytes: value), timestamp: second(3)))
    let topic = TopicChange.create(
      id: TopicID(high: 1, low: 1), name: try TopicName("orders"), partitions: 1, settings: TopicSettings())
    let records = RecordBatch(topics: [(partition, builder.finish())], baseOffsets: [Offset(0)])
    try log.append(stamped([RecordBatch(clusterVersion: .newest), .topicChange(topic, timestamp: second(2)), records]))
    try log.flush()
    #expect(try log.read(partition, from: Offset(0), maximumBytes: 4096).count == 1)

    let name = try #require(try disk.names(inDirectory: "/data").first { $0.hasSuffix(".store") })
    let position = try #require(disk.content(of: "/data/\(name)")?.firstRange(of: value)?.lowerBound)
    try disk.open("/data/\(name)", .existing).truncate(to: UInt64(position + value.count / 2))
    let error = #expect(throws: LogError.self) { try log.read(partition, from: Offset(0), maximumBytes: 4096) }
    #expect(error?.damagedFile != nil)
  }

  @Test func `A restore stops at its time where a later piece encloses an earlier one`() throws {
    let entries = stamped(Array(repeating: .noOperation(timestamp: second(0)), count: 8))
    let base = ArchiveIndex.Base(entries: LogIndex(1)..<LogIndex(2), generation: LogIndex(0), time: second(1))
    let earlier = ArchiveIndex.Piece(entries: LogIndex(2)..<LogIndex(4), until: second(3))
    let later = ArchiveIndex.Piece(entries: LogIndex(1)..<LogIndex(9), until: second(8))
    let listing: [String: UInt64] = ["c/\(base.name)": 1, "c/\(earlier.name)": 1, "c/\(later.name)": 1]
    let backup = try ArchiveIndex(cluster: "c", listing: listing).backup(at: second(5))
    #expect(backup.pieces.map(\.entries) == [later.entries, earlier.entries])

    var chain = PieceChain(backup, to: second(5))
    var restored: [RecordBatch] = []
    for piece in chain.route(through: backup.pieces) {
      restored += try chain.accept(entries.filter { piece.entries.contains($0.index) }, of: piece.name)
    }
    #expect(restored == Array(entries.prefix(5)))
  }
}
