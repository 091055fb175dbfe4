package import LogFormat

/// Which merged files hold the records from before the log's needed entries, and the merge that changes this next.
///
/// It follows from the entries alone, so it is replaced in one step, is as durable as the log, and is the same on every replica.
package struct Manifest: Hashable, Sendable {
  /// Up to cluster version 4, every checkpoint has 29 bytes for each file.
  static let maximumInlineFiles = 65_536
  /// Three years at 10 MB/s make 880,000 merges with tiering, and each makes a file for every class of retention.
  static let maximumLargeFiles = 4 << 20

  package static func maximumFiles(in version: ClusterVersion) -> Int {
    version.has(.largeManifest) ? maximumLargeFiles : maximumInlineFiles
  }

  /// In the order in which they were made.
  package internal(set) var files: [MergedFile] = []
  /// The files that may leave the disks, and where object storage has them. No part of ``MergedFile``, whose equality decides merges.
  package internal(set) var stored = FileMap<RemoteFolder>()
  /// The point of the last merge that was finished.
  package internal(set) var generation = LogIndex(0)
  /// The newest merge. It stays when it is finished, for replicas that have yet to carry it out.
  package internal(set) var point: MergePoint?
  package var marks: [PartitionNumber: CleanMark] = [:]
  /// The last entry that changed this or a topic's settings. A plan that did not know of it is void.
  package internal(set) var revision = LogIndex(0)
  /// The total size of all batches of topic `log` since the cluster has had topics.
  package var logBytes: UInt64 = 0

  package var pending: MergePoint? { point?.index == generation ? nil : point }
  package var bytes: UInt64 { files.reduce(0) { $0 &+ $1.bytes } }

  /// The files as they were at ``point``.
  package var filesAtPoint: [MergedFile] {
    guard let point, pending == nil else { return files }
    return files.filter { $0.point != point.index } + point.job.files
  }

  /// A change that does not fit what is there changes nothing.
  mutating func apply(
    _ change: MergeChange, at index: LogIndex, in version: ClusterVersion, to topics: inout TopicTable
  ) {
    revision = index
    switch change {
    case .endSegment: break
    case .begin(let job):
      guard pending == nil, job.entries.lowerBound == topics.neededFrom, job.entries.upperBound <= index,
        listed(job.files).count == job.files.count
      else { return }
      point = MergePoint(job, at: index, topics)
      if version.has(.filesOfSmallTopics) {
        // The count of topic `log` lags in a server's committed state, and must have no part in what all replicas agree on.
        point?.separateSmallTopics(
          of: topics, logBytes: max(stored.bytes, topics.partitions.reduce(0) { $0 &+ $1.bytes }))
      }
    case .finish(let finished, let outputs):
      guard let point = pending, point.index == finished, outputs.allSatisfy({ $0.point == finished }) else { return }
      let inputs = Set(point.job.files)
      guard files.count - inputs.count + outputs.count <= Self.maximumFiles(in: version) else {
        return self.point = nil
      }
      if inputs.isEmpty { files += outputs } else { files = replacing(inputs, by: outputs) }
      for file in inputs where stored[file] != nil { stored[file] = nil }
      generation = finished
      topics.neededFrom = max(topics.neededFrom, point.job.entries.upperBound)
    case .abandon: if pending != nil { point = nil }
    case .mark(let new): marks = marks.merging(new) { $1 }.filter { topics.partition($0.key) != nil }
    case .stored(let folder, let named):
      let known = stored.values.last
      for file in listed(named) { stored[file] = folder == known ? known : folder }
    }
  }

  /// Those of these files that the manifest has.
  private func listed(_ wanted: [MergedFile]) -> [MergedFile] { positions(of: Set(wanted)).map { files[$0] } }

  /// The event loop applies entries, so only the files of the wanted merges are looked at.
  private func positions(of wanted: Set<MergedFile>) -> [Int] {
    Set(wanted.map(\.point)).sorted().flatMap { files.made(by: $0).indices.filter { wanted.contains(files[$0]) } }
  }

  private func replacing(_ inputs: Set<MergedFile>, by outputs: [MergedFile]) -> [MergedFile] {
    var result: [MergedFile] = []
    result.reserveCapacity(files.count + outputs.count)
    var next = 0
    for position in positions(of: inputs).sorted() {
      result += files[next..<position]
      next = position + 1
    }
    result += files[next...]
    result += outputs
    return result
  }
}

/// One cluster's folder in an archive. It is a class, so that each of a million files needs only a reference.
package final class RemoteFolder: Hashable, Sendable, CustomStringConvertible {
  /// `s3://BUCKET/FOLDER`, without a slash at its end.
  package let url: String
  package let name: String

  package init(url: String, name: String) {
    self.url = "s3://" + url.trimmingPrefix("s3://").split(separator: "/").joined(separator: "/")
    self.name = name
  }

  package var description: String { "\(url)/\(name)" }

  package static func == (left: RemoteFolder, right: RemoteFolder) -> Bool {
    left === right || left.url == right.url && left.name == right.name
  }

  package func hash(into hasher: inout Hasher) { hasher.combine(name) }
}

/// Names the content of a merged file, for ever.
package struct MergedFile: Hashable, Sendable {
  package static let suffix = ".merged"

  /// The log index of the merge that made the file.
  package var point: LogIndex
  /// Among the files of that merge.
  package var number: UInt32
  package var retentionClass: RetentionClass
  package var bytes: UInt64
  /// The checksum of the file's directory, which holds the checksums of all the rest.
  package var checksum: UInt32

  package init(point: LogIndex, number: UInt32, retentionClass: RetentionClass, bytes: UInt64, checksum: UInt32) {
    self.point = point
    self.number = number
    self.retentionClass = retentionClass
    self.bytes = bytes
    self.checksum = checksum
  }
}

extension [MergedFile] {
  /// The files of one merge, among those of a manifest.
  package func made(by point: LogIndex) -> ArraySlice<MergedFile> {
    self[sortedIndex { $0.point < point }...].prefix { $0.point == point }
  }
}

extension Sequence<MergedFile> {
  /// In the order in which merges made them.
  package var inMergeOrder: [MergedFile] { sorted { ($0.point, $0.number) < ($1.point, $1.number) } }
}

/// Partitions whose records live about equally long share files, so that most files expire as a whole.
package struct RetentionClass: Hashable, Sendable {
  package let rawValue: UInt8

  package static let cluster = RetentionClass(rawValue: 0)
  package static let compacted = RetentionClass(rawValue: 1)
  static let sized = RetentionClass(rawValue: 2)

  /// The same lifetime, for the small topics.
  fileprivate var small: RetentionClass { self == .compacted ? self : RetentionClass(rawValue: rawValue | 0x80) }

  /// Ages share a class within a factor of four.
  static func of(_ settings: TopicSettings) -> RetentionClass {
    if settings.needsKeys { return .compacted }
    if settings.retentionBytes != nil { return .sized }
    // Members of every release must choose the same class.
    guard let age = settings.configuredAgeMilliseconds else { return .cluster }
    return RetentionClass(rawValue: 3 + UInt8((age.bitWidth - age.leadingZeroBitCount) / 2))
  }
}

/// Since `time`, no record before `offset` has had an older one with its key. Tombstones count their age from then.
package struct CleanMark: Hashable, Sendable {
  package var offset: Offset
  package var time: Timestamp

  package init(offset: Offset, time: Timestamp) {
    self.offset = offset
    self.time = time
  }
}

/// A merge that a leader asks all replicas to carry out. Neither a replica's clock nor its settings have a part in the
/// result.
package struct MergeJob: Hashable, Sendable {
  package struct Compaction: Hashable, Sendable {
    /// Records from here on are left alone and replace none. No transaction before it is open.
    package var end: Offset
    /// Tombstones and transaction markers before it go.
    package var tombstoneEnd: Offset

    package init(end: Offset, tombstoneEnd: Offset) {
      self.end = end
      self.tombstoneEnd = tombstoneEnd
    }
  }

  /// Names how files are made of a job. Whatever changes their records needs another number, and the old way must stay.
  package enum Method: UInt8, Sendable {
    /// The rest of a compressed batch is stored uncompressed, so everybody makes the same bytes.
    case uncompressedRemainders = 1
    /// The rest of a batch keeps its codec, and ``MergeJob/finishedJobs`` are removed.
    case keptCodecs = 2
  }

  /// Every checkpoint has the last job, with 16 bytes for each range of its ``finishedJobs``.
  package static let maximumJobRanges = 8192

  package var method = Method.uncompressedRemainders
  /// Begins with the first entry that is needed; may be empty.
  package var entries: Range<LogIndex>
  /// The entries count as appended within these, whatever their leaders' clocks said.
  package var appendTimes: ClosedRange<Timestamp>
  package var files: [MergedFile]
  package var compactions: [PartitionNumber: Compaction]
  /// The records at these offsets go, but for transaction markers.
  package var finishedJobs: [PartitionNumber: OffsetSet] = [:]
  package var now: Timestamp
  /// A file is ended when it has this many bytes.
  package var fileBytes: UInt64
  /// Compaction stops in a partition once it has seen this many keys; a later merge goes on from there.
  package var maximumKeys: UInt32

  package init(
    entries: Range<LogIndex>, appendTimes: ClosedRange<Timestamp>, files: [MergedFile] = [],
    compactions: [PartitionNumber: Compaction] = [:], now: Timestamp, fileBytes: UInt64, maximumKeys: UInt32
  ) {
    self.entries = entries
    self.appendTimes = appendTimes
    self.files = files
    self.compactions = compactions
    self.now = now
    self.fileBytes = fileBytes
    self.maximumKeys = maximumKeys
  }

  /// Whether it only moves records from segments into files.
  package var onlyMovesSegments: Bool { files.isEmpty && !removesRecords }

  /// A job without inputs adds runs without records for the offsets that neither files nor needed entries have.
  package var fillsGaps: Bool { files.isEmpty && entries.isEmpty }

  /// Whether it can take records out of a batch.
  package var removesRecords: Bool { !compactions.isEmpty || !finishedJobs.isEmpty }

  /// Whether members whose codecs differ in version may make other bytes of the same records.
  package var compresses: Bool { method == .keptCodecs && removesRecords }
}

/// A job, and the partitions as they were at its entry.
package struct MergePoint: Hashable, Sendable {
  package struct Partition: Hashable, Sendable {
    package var start: Offset
    package var retentionClass: RetentionClass
  }

  package var index: LogIndex
  package var job: MergeJob
  /// All that have records, and `log`. They come from the table and not from the plan, so no plan can forget one.
  package var partitions: [PartitionNumber: Partition]
}

extension MergePoint {
  /// A small topic has had less than this share of all bytes, and less than fills a file.
  private static let smallShare: UInt64 = 256

  /// A few bytes in each file would make the erasure of a small topic write all of them again.
  fileprivate mutating func separateSmallTopics(of topics: TopicTable, logBytes: UInt64) {
    let limit = min(logBytes / Self.smallShare, job.fileBytes)
    for topic in Array(topics.topicsByName) + topics.deletedTopics {
      guard topic.partitions.reduce(0, { $0 &+ (topics.partition($1)?.bytes ?? 0) }) < limit else { continue }
      for number in topic.partitions {
        if let own = partitions[number]?.retentionClass { partitions[number]?.retentionClass = own.small }
      }
    }
  }

  package init(_ job: MergeJob, at index: LogIndex, _ topics: TopicTable) {
    self.init(index: index, job: job, partitions: [.log: Partition(start: topics.logStart, retentionClass: .cluster)])
    for partition in topics.partitions where partition.startOffset < partition.nextOffset {
      guard let topic = topics.topic(of: partition.number) else { continue }
      partitions[partition.number] = Partition(start: partition.startOffset, retentionClass: .of(topic.settings))
    }
    self.job.compactions = job.compactions.filter { partitions[$0.key]?.retentionClass == .compacted }
    // Without the newest record of a key, an older one would count again.
    self.job.finishedJobs = job.finishedJobs.filter {
      partitions[$0.key].map { $0.retentionClass != .compacted } == true
    }
  }
}

/// A change of the manifest, as an entry of the log has it.
package enum MergeChange: Hashable, Sendable {
  /// Every replica begins a segment with this entry, so that what is before it can go.
  case endSegment
  case begin(MergeJob)
  /// A quorum has made these files.
  case finish(point: LogIndex, [MergedFile])
  case abandon
  case mark([PartitionNumber: CleanMark])
  /// These files are in that folder, so members may evict them; nil: members keep them again. Needs cluster version 3.
  case stored(RemoteFolder?, [MergedFile])
}
