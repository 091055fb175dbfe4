import NIOCore
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

@Suite struct BatchLocationsTests {
  private let orders = PartitionNumber(3)
  private let audits = PartitionNumber(7)

  private func locations(_ batches: [(PartitionNumber, UInt64, UInt64)]) -> BatchLocations {
    var locations = BatchLocations()
    for (partition, offset, position) in batches {
      locations.append(partition, offset: Offset(offset), position: FilePosition(position))
    }
    return locations
  }

  private func found(_ locations: BatchLocations, _ partition: PartitionNumber, _ offset: UInt64) -> [UInt64] {
    locations.batches(of: partition, from: Offset(offset), limit: 10).map(\.position.rawValue)
  }

  @Test func `A lookup begins with the batch that holds the offset`() {
    let locations = locations([
      (orders, 0, 100), (audits, 50, 200), (orders, 5, 300), (orders, 6, 400), (audits, 51, 500),
    ])
    #expect(found(locations, orders, 0) == [100, 300, 400])
    #expect(found(locations, orders, 4) == [100, 300, 400])
    #expect(found(locations, orders, 5) == [300, 400])
    #expect(found(locations, orders, 99) == [400])
    #expect(found(locations, audits, 51) == [500])
    #expect(found(locations, PartitionNumber(8), 0) == [])
  }

  @Test func `Offsets may be further apart than 32 bits can count`() {
    let far = UInt64(1) << 33
    let locations = locations([(orders, 0, 100), (orders, far, 200), (orders, far + 1, 300), (orders, 2 * far, 400)])
    #expect(found(locations, orders, 5) == [100])
    #expect(found(locations, orders, far) == [200, 300])
    #expect(found(locations, orders, 2 * far + 7) == [400])
    #expect(locations.count == 4)
  }

  @Test func `A cut forgets what is behind it`() {
    var locations = locations([(orders, 0, 100), (audits, 0, 200), (orders, 5, 300), (audits, 1, 400)])
    locations.truncate(from: FilePosition(300))
    #expect(locations == self.locations([(orders, 0, 100), (audits, 0, 200)]))
    locations.append(orders, offset: Offset(5), position: FilePosition(300))
    #expect(found(locations, orders, 5) == [300])
  }
}

@Suite struct TopicStorageTests {
  private let time = Timestamp(microseconds: 1_000_000)

  /// Appends entries, each with a record for some of the partitions, and says where each partition went on.
  private func append(
    _ entries: Int, to log: Log, partitions: [PartitionNumber], ends: inout [PartitionNumber: UInt64]
  ) throws {
    for number in 0..<entries {
      let chosen = partitions.enumerated().filter { ($0.offset + number) % 3 != 0 }.map(\.element)
      var parts: [(partition: PartitionNumber, batch: TopicBatch)] = []
      for partition in chosen {
        let offset = ends[partition, default: 0]
        var builder = TopicBatch.Builder()
        for record in 0...UInt64(number % 3) {
          builder.append(
            TopicRecord(value: ByteBuffer(string: "\(partition)/\(offset + record)"), timestamp: time))
        }
        ends[partition] = offset + UInt64(number % 3) + 1
        var batch = builder.finish()
        batch.stamp(baseOffset: Offset(offset), term: Term(1))
        parts.append((partition, batch))
      }
      let end = log.acceptedEnd
      try log.append([
        RecordBatch(topics: parts).stamped(
          index: end.nextIndex, term: Term(1), baseOffset: end.nextOffset, appendTime: time)
      ])
    }
    try log.flush()
  }

  /// Reads a partition from an offset to its end, and compares each record with what was written there.
  private func check(_ log: Log, _ partition: PartitionNumber, from start: UInt64, to end: UInt64) throws {
    var next = start
    while next < end {
      let batches = try log.read(partition, from: Offset(next), maximumBytes: 500)
      try #require(!batches.isEmpty, "nothing at \(next) of \(partition), which ends at \(end)")
      for batch in batches {
        for record in try batch.records where record.offset.rawValue >= next {
          #expect(record.offset == Offset(next))
          #expect(record.record.value == ByteBuffer(string: "\(partition)/\(next)"))
          next += 1
        }
      }
    }
    #expect(next == end)
    #expect(try log.read(partition, from: Offset(end), maximumBytes: 500).isEmpty)
  }

  /// Creates a topic whose partitions have the numbers 1 to 5.
  private func beginTopics(in log: Log) throws {
    let change = TopicChange.create(
      id: TopicID(high: 0, low: 1), name: "orders", partitions: 5, settings: TopicSettings())
    for entry in [RecordBatch(clusterVersion: .topics), .topicChange(change, timestamp: time)] {
      let end = log.acceptedEnd
      try log.append([
        entry.stamped(index: end.nextIndex, term: Term(1), baseOffset: end.nextOffset, appendTime: time)
      ])
    }
  }

  @Test func `A time is found in a later segment than its entry`() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(
      directory: directory.path, configuration: .init(maximumStoreBytes: 4096, preallocationBytes: 4096))
    // With the version of topics a segment begins.
    try log.append([log.next(["before topics"])])
    try beginTopics(in: log)
    var ends: [PartitionNumber: UInt64] = [:]
    try append(60, to: log, partitions: [PartitionNumber(1)], ends: &ends)
    try append(1, to: log, partitions: [PartitionNumber(5), PartitionNumber(2)], ends: &ends)
    #expect(log.segmentCount > 3)
    for (partition, offset) in [(1, 0), (2, 0), (4, nil)] as [(UInt32, UInt64?)] {
      let found = try log.offset(of: PartitionNumber(partition), at: Timestamp(microseconds: 1))
      #expect(found == offset.map { Offset($0) }, "partition \(partition)")
    }
  }

  /// The partition's only batch is at the end of the first sealed segment with topics.
  @Test(arguments: [true, false])
  func `A search by time does not pass over batches that an index lacks`(isStoreDamaged: Bool) throws {
    let directory = try TemporaryDirectory()
    let configuration = Log.Configuration(maximumStoreBytes: 4096, preallocationBytes: 4096, tailCacheBytes: 0)
    let (quiet, busy) = (PartitionNumber(2), PartitionNumber(1))
    var log = try Log(directory: directory.path, configuration: configuration)
    try beginTopics(in: log)
    var ends: [PartitionNumber: UInt64] = [:]
    try append(4, to: log, partitions: [busy], ends: &ends)
    try append(1, to: log, partitions: [busy, quiet], ends: &ends)
    let base = try #require(try log.view().segments.last?.base.nextIndex)
    let position = try #require(
      try log.view().segments.last?.open()?.partitions.batches(of: quiet, from: Offset(0), limit: 1).first?.position)
    try append(100, to: log, partitions: [busy], ends: &ends)
    try log.close()

    let files = Directory(existing: directory.path, in: DiskFileSystem())
    let index = Store.name(base, suffix: PartitionIndex.suffix)
    if isStoreDamaged {
      try files.remove(index)
      try files.open(Store.name(base), .existing).write([ByteBuffer(repeating: 0xFF, count: 4)], at: position.rawValue)
    } else {
      // A crash can lose the pages of an index, which is never synced.
      let (file, headerBytes) = (try files.open(index, .existing), 64)
      try file.write([ByteBuffer(repeating: 0, count: Int(try file.size()) - headerBytes)], at: UInt64(headerBytes))
    }
    log = try Log(directory: directory.path, configuration: configuration)
    if isStoreDamaged {
      let error = #expect(throws: LogError.self) { try log.offset(of: quiet, at: time) }
      #expect(error?.damagedFile != nil)
    } else {
      #expect(try log.offset(of: quiet, at: time) == Offset(0))
    }
  }

  @Test(arguments: [0, 16 << 20]) func `Partitions are read from memory, from segments and after a restart`(
    cacheBytes: Int
  ) throws {
    let directory = try TemporaryDirectory()
    let configuration = Log.Configuration(
      maximumStoreBytes: 4096, preallocationBytes: 4096, tailCacheBytes: cacheBytes)
    let partitions = (1...5).map { PartitionNumber($0) }
    var ends: [PartitionNumber: UInt64] = [:]
    do {
      let log = try Log(directory: directory.path, configuration: configuration)
      try log.append([log.next(["before topics"])])
      try beginTopics(in: log)
      try append(100, to: log, partitions: partitions, ends: &ends)
      #expect(log.segmentCount > 3)
      for partition in partitions { try check(log, partition, from: 0, to: ends[partition] ?? 0) }
      try log.close()
    }
    let log = try Log(directory: directory.path, configuration: configuration)
    for partition in partitions {
      for start in [0, 1, 17, (ends[partition] ?? 0) - 1] {
        try check(log, partition, from: start, to: ends[partition] ?? 0)
      }
    }
    #expect(try log.read(from: Offset(0), maximumBytes: 1).first?.count == 1)
  }
}
