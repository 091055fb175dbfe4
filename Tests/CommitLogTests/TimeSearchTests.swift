import NIOCore
import Synchronization
import TestSupport
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// Lookups by the records' own timestamps: what they answer, and how much they read.
@Suite struct TimeSearchTests {
  enum Layout: CaseIterable { case inOrder, reversed, farInTheFuture, shuffled, oneOutlier, allEqual }
  enum Place: CaseIterable { case lastSegment, segments, localFiles, evictedFiles }

  /// Two partitions that share a log, and the timestamp of every record.
  private final class Sample {
    let disk = CountingFileSystem()
    let tiered: TieredLog
    var random = SeededGenerator(seed: 56)
    /// In milliseconds, by partition and offset.
    var times: [UInt32: [Int64]] = [1: [], 2: []]

    init(_ place: Place) throws {
      let forever = TopicSettings(retentionMilliseconds: TopicSettings.unlimited)
      tiered = try TieredLog([forever, forever], fileSystem: disk)
      tiered.storesFiles = place == .evictedFiles
    }

    /// Partition 1 gets 2 MB in each part, and partition 2 a fortieth of that.
    convenience init(_ layout: Layout, in place: Place, parts: Int = 5, recordBytes: Int = 5000) throws {
      try self.init(place)
      let (batches, records) = (100, 4)
      let outlier = Int.random(in: 0..<parts * batches * records, using: &random)
      for _ in 0..<parts {
        for batch in 0..<batches {
          let first = times[1]?.count ?? 0
          try write((first..<first + records).map { time(of: $0, layout, outlier: outlier) }, bytes: recordBytes)
          if batch % 10 == 0 { try write([time(of: first, layout, outlier: -1)], to: 2, bytes: recordBytes) }
        }
        try endPart(in: place)
      }
    }

    private func time(of offset: Int, _ layout: Layout, outlier: Int) -> Int64 {
      switch layout {
      case .inOrder: Int64(offset) * 10
      case .reversed: 1_000_000 - Int64(offset) * 10
      case .farInTheFuture: 9_000_000_000_000 + Int64(offset)
      case .shuffled: Int64.random(in: 0..<1_000_000, using: &random)
      case .oneOutlier: offset == outlier ? 9_000_000_000_000 : Int64(offset)
      case .allEqual: 5
      }
    }

    func endPart(in place: Place) throws {
      switch place {
      case .lastSegment: break
      case .segments: try tiered.append([.mergeChange(.endSegment, timestamp: tiered.now)])
      case .localFiles, .evictedFiles: try tiered.seal()
      }
    }

    func write(
      _ stamps: [Int64], to number: UInt32 = 1, bytes: Int = 10, _ change: (TopicBatch) throws -> TopicBatch = { $0 }
    ) throws {
      var builder = TopicBatch.Builder()
      for stamp in stamps {
        builder.append(
          key: nil, value: ByteBuffer(repeating: 7, count: bytes), timestamp: Timestamp(milliseconds: stamp))
      }
      var batch = try change(builder.finish())
      batch.stamp(baseOffset: Offset(UInt64(times[number]?.count ?? 0)), term: tiered.term)
      try tiered.append([RecordBatch(topics: [(PartitionNumber(number), batch)])])
      times[number]?.append(contentsOf: stamps)
    }

    /// From the disk and from object storage.
    var readBytes: Int { disk.readBytes + tiered.loads * TieredLog.chunkBytes }

    var indexes: [String] { get throws { try Files.names(tiered.directory.path, TimeIndex.suffix) } }

    func removeIndexes() throws {
      for path in try indexes { try Files.remove(path) }
      try tiered.reopen()
    }

    func search(for time: Int64?, in offsets: Range<Int>) -> TimeSearch {
      TimeSearch(
        for: time.map { Timestamp(milliseconds: $0) },
        in: Offset(UInt64(offsets.lowerBound))..<Offset(UInt64(offsets.upperBound)))
    }

    /// Requires the answer that a look at every record gives.
    ///
    /// - Returns: the bytes that the lookup has read.
    @discardableResult
    func check(_ time: Int64?, in number: UInt32 = 1, within offsets: Range<Int>? = nil) throws -> Int {
      let (all, before, partition) = (times[number] ?? [], readBytes, PartitionNumber(number))
      let offsets = offsets ?? all.indices
      var search = search(for: time, in: offsets)
      steps: for step in 1... {
        try #require(step < 10_000, "the lookup makes no progress")
        switch try tiered.loading({ try tiered.log.nextStep(of: search, in: partition) }) {
        case .finished: break steps
        case .askAgain: continue
        case .read(let range):
          let start = range.offsets.lowerBound
          let batches = try tiered.loading { try tiered.log.read(partition, from: start, maximumBytes: range.bytes) }
          search.markRead(start..<(try #require(batches.last)).nextOffset)
          for (offset, record) in try batches.flatMap({ try $0.records }) { search.take(record.timestamp, at: offset) }
        }
      }
      let wanted = time ?? all[offsets].max() ?? 0
      let expected = all[offsets].firstIndex { $0 >= wanted }
      let found = search.best.map { Int($0.offset.rawValue) }
      #expect(found == expected, "time \(String(describing: time)) in \(offsets)")
      return readBytes - before
    }
  }

  /// One range and the block that ends it, of 10 MB. A read of a segment takes up to a whole window of the store.
  private static func bound(in place: Place) -> Int {
    [.lastSegment, .segments].contains(place) ? StoreCursor.scanWindow + (256 << 10) : 512 << 10
  }

  @Test(arguments: Layout.allCases, Place.allCases)
  func `A lookup reads one range, however the timestamps lie and wherever the records are`(
    layout: Layout, place: Place
  ) throws {
    let sample = try Sample(layout, in: place)
    #expect(sample.tiered.manifest.files.isEmpty == [.lastSegment, .segments].contains(place))
    #expect(try sample.tiered.names(endingWith: ".merged").isEmpty == (place != .localFiles))
    let times = try #require(sample.times[1])
    for round in 0..<8 {
      if round == 4 { try sample.tiered.reopen() }
      let time = times[Int.random(in: times.indices, using: &sample.random)] + Int64(round % 2)
      for wanted in round % 4 == 0 ? [time, nil, 0, Int64.max] : [time] {
        #expect(try sample.check(wanted) <= Self.bound(in: place))
        try sample.check(wanted, in: 2)
      }
      // The ranges at both ends may owe their bounds to records that are deleted, or not committed yet.
      let start = Int.random(in: times.indices, using: &sample.random)
      let offsets = start..<Int.random(in: start...times.count, using: &sample.random)
      #expect(try sample.check(round % 2 == 0 ? time : nil, within: offsets) <= 3 * Self.bound(in: place))
    }
  }

  @Test func `A small partition among large ones is read at a few places`() throws {
    let sample = try Sample(.segments)
    for number in 0..<200 as Range<Int64> {
      try sample.write([0], bytes: 70_000)
      try sample.write([number], to: 2)
    }
    try sample.endPart(in: .segments)
    #expect(try sample.check(150, in: 2) < 64 << 10)
  }

  @Test(arguments: [Place.segments, .localFiles, .evictedFiles])
  func `The first lookup rebuilds missing indexes, and no later one does`(place: Place) throws {
    let sample = try Sample(.shuffled, in: place)
    try sample.removeIndexes()
    if place != .segments { #expect(try sample.check(nil, in: 2) < 1 << 20, "it reads only its own partition") }
    #expect(try sample.check(nil) > 9_000_000)
    try sample.tiered.reopen()
    #expect(try sample.check(nil) <= Self.bound(in: place))
    #expect(try sample.check(999_000) <= Self.bound(in: place))
  }

  @Test func `A rebuild from object storage goes on where an abandoned one has stopped, after a restart too`() throws {
    let sample = try Sample(.inOrder, in: .evictedFiles, parts: 2)
    try sample.removeIndexes()
    var attempts = 0
    while case .askAgain = try sample.tiered.loading({
      try sample.tiered.log.nextStep(of: sample.search(for: nil, in: 0..<800), in: PartitionNumber(1))
    }) {
      attempts += 1
      try #require(attempts < 100)
      try sample.tiered.reopen()
    }
    #expect(attempts > 10 && sample.tiered.loads * TieredLog.chunkBytes < 5_000_000)
    #expect(try sample.check(nil) <= Self.bound(in: .evictedFiles))
  }

  @Test func `A lookup rebuilds nothing behind its answer`() throws {
    let sample = try Sample(.inOrder, in: .evictedFiles)
    try sample.removeIndexes()
    #expect(try sample.check(50) < 3_000_000)
    #expect(try sample.indexes.count == 1)
  }

  @Test func `A file without an index gets one before it is evicted`() throws {
    let sample = try Sample(.shuffled, in: .localFiles, parts: 2)
    try sample.removeIndexes()
    sample.tiered.storesFiles = true
    try sample.write([1])
    try sample.tiered.seal()
    #expect(try sample.tiered.names(endingWith: ".merged").isEmpty)
    #expect(try sample.check(nil) <= Self.bound(in: .evictedFiles))
  }

  @Test(arguments: [Place.segments, .evictedFiles])
  func `No damage to an index changes an answer`(place: Place) throws {
    let sample = try Sample(place)
    try sample.write([3, 9, 4])
    try sample.write([8], to: 2)
    try sample.endPart(in: place)
    let path = try #require(try sample.indexes.first)
    let sound = try Files.read(path)
    for position in stride(from: 0, to: sound.count, by: 3) {
      var flipped = sound
      flipped[position] ^= 0x10
      for damaged in [flipped, Array(sound[..<position])] {
        try Files.write(path, damaged)
        try sample.tiered.reopen()
        try sample.check(nil)
        try sample.check(8, in: 2)
      }
    }
  }

  @Test func `Reading all of a shortened index reports damage`() throws {
    let owner = TimeIndex.Owner.segment(LogIndex(1), seed: 7)
    let range = TimedRange(offsets: Offset(0)..<Offset(5), latest: Timestamp(milliseconds: 1), bytes: 9)
    let ranges = [PartitionNumber(1): [range], PartitionNumber(2): [range]]
    let bytes = TimeIndex.encoded(ranges, of: owner)
    #expect(try TimeIndex(MemoryFile("index", bytes), of: owner).allRanges() == ranges)
    for length in 0..<bytes.readableBytes {
      let file = MemoryFile("index", ByteBuffer(bytes: bytes.readableBytesView.prefix(length)))
      #expect(throws: LogError.self) { try TimeIndex(file, of: owner).allRanges() }
    }
  }

  @Test(arguments: [Place.segments, .evictedFiles])
  func `A lookup ends although the disk has no space for indexes`(place: Place) throws {
    let sample = try Sample(.shuffled, in: place, parts: 2)
    try sample.removeIndexes()
    sample.disk.refusedName.withLock { $0 = TimeIndex.suffix }
    try sample.check(nil)
    #expect(try sample.check(nil) <= Self.bound(in: place))
    try sample.write([2_000_000])
    try sample.endPart(in: place)
    try sample.check(nil)
    #expect(try sample.indexes.isEmpty)
  }

  @Test func `An index that a truncation has left behind is not trusted`() throws {
    let sample = try Sample(.segments)
    let first = sample.tiered.log.acceptedEnd.nextIndex
    try sample.write([1])
    try sample.endPart(in: .segments)
    let path = try #require(try sample.indexes.first)
    let stale = try Files.read(path)
    try sample.tiered.log.truncate(from: first)
    (sample.times[1], sample.tiered.term) = ([], Term(2))
    try sample.write([50])
    try sample.check(40)
    try sample.endPart(in: .segments)
    try Files.write(path, stale)
    try sample.check(40)
  }

  @Test func `A refused append leaves no ranges behind`() {
    var builder = TimedRangeBuilder(from: Offset(10))
    for next in 11...13 as ClosedRange<UInt64> {
      builder.add(upTo: Offset(next), latest: Timestamp(milliseconds: 1), bytes: TimedRangeBuilder.rangeBytes / 2)
    }
    builder.truncate(from: Offset(11))
    builder.add(upTo: Offset(12), latest: Timestamp(milliseconds: 2), bytes: 1)
    #expect(builder.ranges.map(\.offsets) == [Offset(10)..<Offset(12)])
    #expect(builder.ranges.map(\.latest) == [Timestamp(milliseconds: 2)])
  }

  @Test(arguments: [TopicCodec.none, .gzip], Place.allCases)
  func `A batch without a largest timestamp is indexed by its records`(codec: TopicCodec, place: Place) throws {
    let sample = try Sample(place)
    for stamps in [[5, 90, 7], [6, 20]] as [[Int64]] {
      try sample.write(stamps) { batch in
        var bytes = try batch.compressed(with: codec).buffer
        bytes.setInteger(Int64(-1), at: TopicBatchLayout.maximumTimestamp)
        TopicBatch.seal(&bytes)
        return TopicBatch(wellFormed: bytes)
      }
    }
    try sample.endPart(in: place)
    for time in [nil, 50, 91] as [Int64?] { try sample.check(time) }
    let step = try sample.tiered.log.nextStep(of: sample.search(for: 91, in: 0..<5), in: PartitionNumber(1))
    // The thread that appends must not decompress, so the last segment has no bound for such a batch.
    if case .read = step { #expect(codec == .gzip && place == .lastSegment) }
  }

  @Test func `Indexes go with their segments and files`() throws {
    let sample = try Sample(.inOrder, in: .evictedFiles, parts: 3, recordBytes: 10)
    func names() throws -> [String] { try sample.tiered.names(endingWith: TimeIndex.suffix) }
    #expect(try names() == sample.tiered.manifest.files.map { $0.name + TimeIndex.suffix }.sorted())
    // An earlier release removes a segment without its index.
    try Files.write(sample.tiered.directory.path + "/" + Store.name(LogIndex(1), suffix: TimeIndex.suffix), [0])
    try sample.tiered.reopen()
    for number in 1...2 as ClosedRange<UInt64> { try sample.tiered.change(.delete(id: TopicID(high: 0, low: number))) }
    try sample.tiered.settle()
    #expect(try sample.tiered.manifest.files.isEmpty && names().isEmpty)
  }

  @Test func `Topic log is searched by its append times, in segments of the first format too`() throws {
    let directory = try TemporaryDirectory()
    var (times, random) = ([Timestamp](), SeededGenerator(seed: 7))
    do {
      let log = try Log(directory: directory.path, configuration: small)
      for _ in 0..<60 {
        let (end, time) = (log.acceptedEnd, Timestamp(microseconds: Int64.random(in: 0..<1000, using: &random)))
        try log.append([
          log.next(["a"]).stamped(index: end.nextIndex, term: Term(1), baseOffset: end.nextOffset, appendTime: time)
        ])
        times.append(time)
      }
      try log.close()
    }
    let log = try Log(directory: directory.path, configuration: small)
    for time in [nil] + times.map(Optional.some) {
      var search = TimeSearch(for: time, in: Offset(0)..<Offset(60))
      while case .read(let range) = try log.nextStep(of: search, in: .log) {
        for batch in try log.read(from: range.offsets.lowerBound, maximumBytes: range.bytes) {
          search.markRead(batch.baseOffset..<batch.nextOffset)
          search.take(batch.appendTime, at: batch.baseOffset)
        }
      }
      let wanted = try #require(time ?? times.max())
      let expected = times.firstIndex { $0 >= wanted }.map { Offset(UInt64($0)) }
      #expect(search.best?.offset == expected)
    }
  }
}
