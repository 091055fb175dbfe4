import LogFormat
import NIOCore
import PlantedFaults
import ReplicatedState

/// Carries out a merge. Whoever has its inputs makes the same records of them, and with the same codecs the same bytes.
struct Merger {
  /// Told of the bytes that were just read. It may wait, and ends the merge by throwing.
  typealias Pace = (Int) throws -> Void

  private struct Input {
    var run: Run
    /// nil for a run in the segments.
    var stored: (file: MergedFile, run: StoredRun)?
    var locations: [RawLocation] = []
    /// Whether its batches come from another cluster.
    var isCopied = false
    /// Whether those are all empty so far, and so have no time of their own.
    var isUndated = false

    var bytes: UInt64 { locations.reduce(run.bytes) { $0 + UInt64($1.bytes) } }

    mutating func date(_ time: Timestamp) {
      for index in locations.indices { locations[index].time = time }
      (run.times, isUndated) = (time...time, false)
    }
  }

  /// Copied batches whose times are this close share a run, however young they are.
  private static let shortestCopiedRun = Duration.seconds(60)

  /// Where a segment has a batch. Sorting these instead of the batches keeps memory small.
  private struct RawLocation {
    var time: Timestamp
    var store: UInt32
    var position: UInt32
    var bytes: UInt32
  }

  private struct StoreInput {
    let file: any File
    let end: UInt64
    let pages: CachedPages?

    init(_ store: Store, to end: FilePosition) {
      file = store.file
      self.end = end.rawValue
      pages = (store.file as? DiskFile)?.cachedPages(length: Int(end.rawValue))
    }
  }

  private let log: Log
  private let point: MergePoint
  private let catalog: MergedCatalog
  private let pace: Pace
  private var stores: [StoreInput] = []
  /// As far as ``run(keys:spareBytes:)`` has come.
  private(set) var growth = MergeGrowth()

  /// - Parameter files: all that the manifest had at the point.
  init(
    _ point: MergePoint, files: [MergedFile], stored: FileMap<RemoteFolder>, in log: Log,
    pace: @escaping Pace
  ) {
    (self.log, self.point, self.pace) = (log, point, pace)
    catalog = log.merged.catalog(of: files, stored: stored, end: point.job.entries.lowerBound)
  }

  /// - Parameter spareBytes: the merge fails as soon as it has written that much more than it replaces.
  mutating func run(keys: inout KeyCache, spareBytes: UInt64 = .max) throws -> [MergedFile] {
    keys.begin(point, files: catalog.files)
    var writer = BoundedWriter(
      files: MergedFileWriter(point, in: log.directory), growth: MergeGrowth(spareBytes: spareBytes))
    defer { growth = writer.growth }
    for (retentionClass, inputs) in try liveInputs() {
      // The size of a part of a run is only an estimate.
      let inputBytes: UInt64 = inputs.reduce(0) { $0 + ($1.stored?.run.run.bytes ?? $1.bytes) }
      writer.growth.begin(inputs[0].run.partition, replacing: inputBytes)
      try copy(inputs, in: retentionClass, keys: &keys, to: &writer)
    }
    return try writer.files.finish()
  }

  /// Returns the runs of each partition that has any after its start, in the order of the files.
  ///
  /// They are unpacked for one partition at a time, because an input takes ten times the memory of its row.
  private mutating func liveInputs() throws -> some Sequence<(retentionClass: RetentionClass, inputs: [Input])> {
    let files = point.job.files
    let directories = try files.map(directory)
    let locations = RunLocations(directories)
    let raw = Dictionary(grouping: try rawInputs(), by: \.run.partition)
    let order = point.partitions.sorted {
      ($0.value.retentionClass.rawValue, $0.key) < ($1.value.retentionClass.rawValue, $1.key)
    }
    return order.lazy.compactMap { (number, partition) -> (retentionClass: RetentionClass, inputs: [Input])? in
      let merged = locations[number].map { location in
        let stored = directories[location.file][location.row]
        return Input(run: stored.run, stored: (files[location.file], stored))
      }
      let live = (merged + (raw[number] ?? [])).compactMap { input in
        input.run.suffix(from: partition.start).map { Input(run: $0, stored: input.stored, locations: input.locations) }
      }.sorted { $0.run.offsets.lowerBound < $1.run.offsets.lowerBound }
      return live.isEmpty ? nil : (retentionClass: partition.retentionClass, inputs: live)
    }
  }

  // MARK: Writing

  /// - Parameter inputs: all runs of one partition.
  private func copy(
    _ inputs: [Input], in retentionClass: RetentionClass, keys: inout KeyCache, to writer: inout BoundedWriter
  ) throws {
    guard let number = inputs.first?.run.partition, let dirtyStart = inputs.map(\.run.cleanedThrough).min() else {
      return
    }
    let maximumKeys = Int(point.job.maximumKeys)
    let compactor = try point.job.compactions[number].map { compaction in
      try keys.compactor(of: number, compaction, from: dirtyStart, maximumKeys: maximumKeys) { offset in
        let batches = try log.read(number, from: offset, maximumBytes: StoreCursor.scanWindow, in: catalog)
        try pace(batches.reduce(0) { $0 + $1.byteCount })
        return batches
      }
    }
    for input in inputs { try copy(input, compactor, in: retentionClass, to: &writer) }
    // In place of a missing file, segments may have given records that are gone by now.
    if let compactor, catalog.missing.isEmpty, inputs.allSatisfy({ $0.run.offsets.upperBound < compactor.end }) {
      keys.keep(compactor, of: number, maximumKeys: maximumKeys)
    }
  }

  /// A run that compaction gets only part of the way through becomes two.
  private func copy(
    _ input: Input, _ compactor: Compactor?, in retentionClass: RetentionClass, to writer: inout BoundedWriter
  ) throws {
    var rest: Run? = input.run
    if let compactor, input.run.isClean || compactor.end > input.run.offsets.lowerBound {
      var clean = input.run
      if !clean.isClean { clean.offsets = clean.offsets.lowerBound..<min(compactor.end, clean.offsets.upperBound) }
      clean.cleanedThrough = max(clean.cleanedThrough, compactor.end)
      try writer.begin(clean, in: retentionClass)
      var survivors = Survivors(
        compactor, from: clean.offsets.lowerBound, method: point.job.method,
        compressionLevel: log.configuration.compressionLevel)
      try forEachBatch(of: input, within: clean.offsets) { batch in
        for kept in try survivors.take(batch) { try writer.add(kept.batch, tombstone: kept.tombstone) }
      }
      for kept in survivors.flush() { try writer.add(kept.batch, tombstone: kept.tombstone) }
      rest = input.run.suffix(from: clean.offsets.upperBound)
    }
    guard let rest else { return }
    try writer.begin(rest, in: retentionClass)
    let finished = point.job.finishedJobs[rest.partition]
    try forEachBatch(of: input, within: rest.offsets) { batch in
      guard let kept = try finished.map({ try removing($0, from: batch, start: rest.offsets.lowerBound) }) ?? batch
      else { return }
      try writer.add(kept, tombstone: rest.firstTombstone)
    }
  }

  /// Markers stay, and the remaining records stay in their transactions. Returns nil if nothing is left.
  private func removing(_ finished: OffsetSet, from merged: MergedBatch, start: Offset) throws -> MergedBatch? {
    guard case .topic(let batch) = merged.contents, !batch.isControl else { return merged }
    let live = merged.offsets.clamped(to: start..<Offset(.max))
    let gone = finished.clamped(to: live)
    guard !gone.isEmpty else { return merged }
    guard !gone.contains(live) else { return nil }
    let records = try batch.recordPayload()
    var kept: [TopicRecordFrame] = []
    records.forEachRecord { frame, _ in
      let offset = batch.baseOffset.advanced(by: frame.offsetDelta)
      if offset >= start, !gone.contains(offset) { kept.append(frame) }
    }
    guard kept.count < batch.count else { return merged }
    return try batch.keeping(kept, of: records, level: log.configuration.compressionLevel).map {
      MergedBatch(contents: .topic($0), appendTime: merged.appendTime)
    }
  }

  // MARK: Reading

  private func forEachBatch(of input: Input, within offsets: Range<Offset>, _ body: (MergedBatch) throws -> Void) throws
  {
    func pass(_ batch: MergedBatch) throws {
      try pace(batch.buffer.readableBytes)
      if batch.offsets.overlaps(offsets) { try body(batch) }
    }
    try forEachBatch(at: input.locations, of: input.run.partition, pass)
    guard let (file, stored) = input.stored, stored.run.bytes > 0 else { return }
    let blocks = try log.merged.reading(file) { (reader) throws(LogError) in try reader.blocks(of: stored) }
    for block in blocks where block.nextOffset > offsets.lowerBound {
      try log.merged.reading(file) { (reader) throws(LogError) in
        try reader.batches(in: block, of: stored.run.partition)
      }
      .forEach(pass)
    }
  }

  private func forEachBatch(
    at locations: [RawLocation], of partition: PartitionNumber, _ body: (MergedBatch) throws -> Void
  ) throws {
    var pages: CachedPages.Reader?
    var bytes = ByteBuffer()
    for (number, location) in locations.enumerated() {
      let position = UInt64(location.position)
      let count = Int(location.bytes)
      if number == 0 || location.store != locations[number - 1].store {
        pages = stores[Int(location.store)].pages?.reader(to: stores[Int(location.store)].end)
      }
      if number + 1 < locations.count { pages?.prefetch(at: UInt64(locations[number + 1].position), count: count) }
      if count >= BatchJoiner.leastUnjoinedBytes || pages?.read(at: position, count: count, into: &bytes) != true {
        bytes = try stores[Int(location.store)].file.read(at: position, count: count)
      }
      let contents: MergedBatch.Contents =
        try partition == .log
        ? .log(RecordBatch(decoding: &bytes)) : .topic(TopicParts.Part(decoding: &bytes, at: 0).batch)
      try body(MergedBatch(contents: contents, appendTime: location.time))
    }
  }

  private func directory(of file: MergedFile) throws -> RunDirectory {
    if PlantedTierFault.mergeSkipsRemoteInput.isPlanted, log.merged.isEvicted(file) { return [] }
    return try log.merged.runs(of: file)
  }

  private mutating func rawInputs() throws -> [Input] {
    var (inputs, complete) = ([PartitionNumber: Input](), [Input]())
    var (next, time) = (point.job.entries.lowerBound, point.job.appendTimes.lowerBound)
    let (partitions, now) = (point.partitions, point.job.now)
    func add(_ partition: PartitionNumber, _ offsets: Range<Offset>, _ location: RawLocation, copy: TopicBatch? = nil) {
      guard let start = partitions[partition]?.start, offsets.upperBound > start, !offsets.isEmpty else { return }
      var location = location
      // Empty batches stay as long as the records behind them: a group's offset may lie among them.
      if inputs[partition]?.isUndated == true, copy?.count != 0 {
        inputs[partition]?.date(
          copy.map { Self.time(ofCopy: $0, after: nil, appended: location.time) } ?? location.time)
      }
      let times = inputs[partition]?.run.times
      if let copy { location.time = Self.time(ofCopy: copy, after: times?.upperBound, appended: location.time) }
      let time = location.time
      // One segment may have years of a mirror's history, and retention removes whole runs.
      if let first = times?.lowerBound, inputs[partition]?.isCopied == true,
        time > first.advanced(by: Self.shortestCopiedRun),
        !MergedFileWriter.fitsOneRun(from: first, to: time, now: now),
        let full = inputs.removeValue(forKey: partition)
      {
        complete.append(full)
      }
      var run =
        inputs[partition]?.run
        ?? Run(partition: partition, offsets: offsets, times: time...time, cleanedThrough: offsets.lowerBound)
      (run.offsets, run.times) = (run.offsets.lowerBound..<offsets.upperBound, run.times.lowerBound...time)
      inputs[partition, default: Input(run: run, isCopied: copy != nil, isUndated: copy?.count == 0)].run = run
      inputs[partition]?.locations.append(location)
    }
    while next < point.job.entries.upperBound {
      // Each replica has its own borders between segments.
      guard let segment = try log.view().segments.last(where: { $0.base.nextIndex <= next }),
        let store = try segment.open()?.store
      else { throw LogError.elsewhere(why: "entry \(next) is not in its segments") }
      var cursor = store.scan(to: segment.readableEnd)
      let first = next
      while next < point.job.entries.upperBound, case .batch(let entry, let position) = try cursor.next() {
        try pace(entry.byteCount)
        guard entry.index == next else { continue }
        (next, time) = (next.advanced(by: 1), min(max(time, entry.appendTime), point.job.appendTimes.upperBound))
        var location = RawLocation(
          time: time, store: UInt32(stores.count), position: UInt32(position.rawValue), bytes: UInt32(entry.byteCount))
        add(.log, entry.baseOffset..<entry.nextOffset, location)
        for part in entry.topicParts {
          location.position = UInt32(position.advanced(by: part.position).rawValue)
          location.bytes = UInt32(BatchLayout.stampBytes + part.batch.byteCount)
          add(
            part.partition, part.batch.baseOffset..<part.batch.nextOffset, location,
            copy: entry.attributes.isCopied ? part.batch : nil)
        }
      }
      guard next > first else { throw store.damaged(at: cursor.position, "entry \(next) cannot be read") }
      stores.append(StoreInput(store, to: cursor.position))
    }
    return complete + inputs.values
  }

  /// A copied batch counts as appended at its largest timestamp, as at its source: else a week of history would live another week.
  /// Within a partition the result never falls.
  private static func time(ofCopy batch: TopicBatch, after previous: Timestamp?, appended: Timestamp) -> Timestamp {
    guard batch.count > 0 else { return previous ?? appended }
    let own = batch.maximumTimestamp < Timestamp(microseconds: 0) ? appended : batch.maximumTimestamp
    return min(max(own, previous ?? own), appended)
  }
}

private struct BoundedWriter {
  var files: MergedFileWriter
  var growth: MergeGrowth

  mutating func begin(_ run: Run, in retentionClass: RetentionClass) throws(LogError) {
    try files.begin(run, in: retentionClass)
  }

  mutating func add(_ batch: MergedBatch, tombstone: Offset?) throws {
    try growth.write(batch.buffer.readableBytes)
    try files.add(batch, tombstone: tombstone)
  }
}
