import LogFormat
import NIOCore
import ReplicatedState

extension UnfinishedFile {
  func finish(as merged: MergedFile) throws(LogError) { try finish(named: merged.name) }
}

/// Cuts the batches of a merge into blocks, runs and files. The constants here are part of the format.
struct MergedFileWriter {
  /// A read takes whole blocks; this much costs a disk no more than one page does.
  private static let blockBytes = 64 << 10
  /// Keeps the table of a run's blocks, which each read takes, within a page.
  private static let blocksInRun = 256
  /// Runs are joined while they span no more than a quarter of their age. So old records need few runs, and retention, which
  /// removes whole runs, is late by no more than that share.
  private static let ageToSpan: Int128 = 4
  /// Each file has this name until it is whole.
  static let temporaryStem = "merge"

  private let point: MergePoint
  private let directory: Directory
  private var finished: [MergedFile] = []
  private var retentionClass = RetentionClass.cluster
  private var file: UnfinishedFile?
  private var position: UInt64 = 0
  private var rows = ByteBuffer()
  /// The run that is being written, as far as it goes, with the rows of its blocks and the block that is open.
  private var open: Run?
  private var table = ByteBuffer()
  private var block = ByteBuffer()
  private var blockEnd = Offset(0)
  /// The input run whose batches are being added.
  private var source: Run?
  /// For the ``TimeIndex``: the open run's ranges, and those of the file's earlier runs.
  private var runTimes = TimedRangeBuilder(from: Offset(0))
  private var fileTimes: [PartitionNumber: [TimedRange]] = [:]

  init(_ point: MergePoint, in directory: Directory) { (self.point, self.directory) = (point, directory) }

  /// Begins an input run. The caller adds its remaining batches next.
  mutating func begin(_ run: Run, in newClass: RetentionClass) throws(LogError) {
    coverSource()
    if let open, newClass != retentionClass || !canJoin(open, run) { try endRun() }
    if newClass != retentionClass { try endFile() }
    (retentionClass, source) = (newClass, run)
    if let before = open {
      open?.cleanedThrough = min(before.cleanedThrough, run.cleanedThrough)
    } else {
      beginRun(of: run, at: run.offsets.lowerBound)
    }
  }

  /// - Parameter tombstone: the offset of its first one, if compaction has seen it.
  mutating func add(_ batch: MergedBatch, tombstone: Offset?) throws(LogError) {
    guard let source, var run = open else { preconditionFailure("a batch was added before its run") }
    let isFull = position + UInt64(block.readableBytes) >= point.job.fileBytes
    if run.bytes > 0, isFull || table.readableBytes >= Self.blocksInRun * Block.encodedBytes {
      try endRun()
      run = beginRun(of: source, at: run.offsets.upperBound)
    }
    let time = batch.appendTime
    run.times = run.bytes == 0 ? time...time : min(time, run.times.lowerBound)...max(time, run.times.upperBound)
    run.bytes += UInt64(
      block.writeInteger(time.microseconds, endianness: .little) + block.writeImmutableBuffer(batch.buffer))
    run.firstTombstone = run.firstTombstone ?? tombstone
    runTimes.add(batch)
    blockEnd = batch.offsets.upperBound
    run.offsets = run.offsets.lowerBound..<blockEnd
    open = run
    if block.readableBytes >= Self.blockBytes { try endBlock() }
  }

  /// The files, durable.
  mutating func finish() throws(LogError) -> [MergedFile] {
    coverSource()
    try endRun()
    try endFile()
    return finished
  }

  private func canJoin(_ first: Run, _ second: Run) -> Bool {
    guard first.partition == second.partition, first.offsets.upperBound == second.offsets.lowerBound,
      first.isClean ? second.isClean && first.cleanedThrough >= second.offsets.upperBound : !second.isClean
    else { return false }
    return first.bytes == 0
      || Self.fitsOneRun(from: first.times.lowerBound, to: second.times.upperBound, now: point.job.now)
  }

  static func fitsOneRun(from first: Timestamp, to last: Timestamp, now: Timestamp) -> Bool {
    let last = Int128(last.microseconds)
    return (last - Int128(first.microseconds)) * ageToSpan <= Int128(now.microseconds) - last
  }

  @discardableResult
  private mutating func beginRun(of source: Run, at start: Offset) -> Run {
    let run = Run(
      partition: source.partition, offsets: start..<start, times: source.times,
      cleanedThrough: max(start, source.cleanedThrough))
    (open, runTimes) = (run, TimedRangeBuilder(from: start))
    return run
  }

  /// Offsets whose records are gone stay covered: that tells them from those in a missing file.
  private mutating func coverSource() {
    guard let source, let start = open?.offsets.lowerBound else { return }
    open?.offsets = start..<source.offsets.upperBound
  }

  private mutating func endBlock() throws(LogError) {
    guard let run = open, block.readableBytes > 0 else { return }
    table.writeMultipleIntegers(
      blockEnd.rawValue, UInt32(block.readableBytes), CRC32C.checksum(of: block), endianness: .little)
    // Consumers' reads trust that checksum, so it must not cover bytes that have changed in memory.
    do { _ = try MergedBatch.decode(block: block, of: run.partition, isVerified: false) } catch {
      throw .damaged(file: Self.temporaryStem, position: FilePosition(position), what: "\(error)")
    }
    try write(block)
    block.clear()
  }

  private mutating func endRun() throws(LogError) {
    guard let run = open else { return }
    try endBlock()
    StoredRun(
      run: run, position: position - run.bytes, blockCount: UInt32(table.readableBytes / Block.encodedBytes),
      tableChecksum: CRC32C.checksum(of: table)
    ).encode(into: &rows)
    try write(table)
    table.clear()
    runTimes.cover(upTo: run.offsets.upperBound)
    fileTimes[run.partition, default: []] += runTimes.ranges
    open = nil
    if position >= point.job.fileBytes { try endFile() }
  }

  private mutating func endFile() throws(LogError) {
    guard rows.readableBytes > 0 else { return }
    let count = UInt32(rows.readableBytes / StoredRun.encodedBytes)
    rows.writeMultipleIntegers(count, UInt32(0), MergedFileReader.magic, endianness: .little)
    try write(rows)
    let merged = MergedFile(
      point: point.index, number: UInt32(finished.count), retentionClass: retentionClass, bytes: position,
      checksum: CRC32C.checksum(of: rows))
    try file?.finish(as: merged)
    finished.append(merged)
    TimeIndex.save(TimeIndex.encoded(fileTimes, of: .merged(merged)), of: .merged(merged), in: directory)
    (file, position, fileTimes) = (nil, 0, [:])
    rows.clear()
  }

  private mutating func write(_ bytes: ByteBuffer) throws(LogError) {
    guard bytes.readableBytes > 0 else { return }
    if file == nil { file = try UnfinishedFile(Self.temporaryStem, in: directory) }
    try file?.write(bytes, at: position)
    position += UInt64(bytes.readableBytes)
  }
}
