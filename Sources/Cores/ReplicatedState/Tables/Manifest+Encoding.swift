package import LogFormat
package import NIOCore

extension Manifest {
  /// The files twice, as inputs too; and for each partition a start, a compaction and a mark. Each range of jobs may
  /// have a partition of its own.
  package static let maximumEncodedBytes =
    128 + 2 * 25 * maximumInlineFiles + (13 + 20 + 20) * (TopicTable.maximumPartitions + 1) + (8 + 16)
    * MergeJob.maximumJobRanges
  /// A number for each file, and space for a thousand folders. A cluster has one, and one more for each restore that it borrows from.
  static let maximumStoredBytes = 4 * maximumInlineFiles + (1 << 20)

  /// A file and the number of its folder.
  static let encodedFileBytes = 25 + 4

  /// - Parameter omitsFiles: they have a section of their own.
  func encode(into buffer: inout ByteBuffer, omitsFiles: Bool = false) {
    buffer.writeMultipleIntegers(generation.rawValue, revision.rawValue, logBytes, endianness: .little)
    buffer.writeFiles(omitsFiles ? [] : files)
    buffer.writeMarks(marks)
    buffer.writeInteger(point?.index.rawValue ?? 0, endianness: .little)
    guard let point else { return }
    point.job.encode(into: &buffer)
    buffer.writeByPartition(point.partitions) {
      $0.writeMultipleIntegers($1.start.rawValue, $1.retentionClass.rawValue, endianness: .little)
    }
  }

  init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    (generation, revision, logBytes) = try (buffer.readOrdinal(), buffer.readOrdinal(), buffer.readNumber())
    (files, marks) = try (buffer.readFiles(), buffer.readMarks())
    let index: LogIndex = try buffer.readOrdinal()
    guard index.rawValue > 0 else { return }
    let job = try MergeJob(from: &buffer)
    let partitions = try buffer.readByPartition { (buffer) throws(TopicFormatError) in
      try MergePoint.Partition(
        start: buffer.readOrdinal(), retentionClass: RetentionClass(rawValue: buffer.readNumber()))
    }
    point = MergePoint(index: index, job: job, partitions: partitions)
  }
}

extension MergeJob {
  fileprivate func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(
      method.rawValue, entries.lowerBound.rawValue, entries.upperBound.rawValue, appendTimes.lowerBound.microseconds,
      appendTimes.upperBound.microseconds, now.microseconds, fileBytes, maximumKeys, endianness: .little)
    buffer.writeFiles(files)
    buffer.writeByPartition(compactions) {
      $0.writeMultipleIntegers($1.end.rawValue, $1.tombstoneEnd.rawValue, endianness: .little)
    }
    guard method == .keptCodecs else { return }
    buffer.writeByPartition(finishedJobs) { $0.writeOffsetSet($1) }
  }

  fileprivate init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    let number: UInt8 = try buffer.readNumber()
    guard let method = Method(rawValue: number) else { throw .unknownVersion(number) }
    let (first, end): (LogIndex, LogIndex) = try (buffer.readOrdinal(), buffer.readOrdinal())
    let (earliest, latest) = try (buffer.readTime(), buffer.readTime())
    guard first <= end, earliest <= latest else { throw .invalid("a merge ends before it begins") }
    try self.init(
      entries: first..<end, appendTimes: earliest...latest, now: buffer.readTime(), fileBytes: buffer.readNumber(),
      maximumKeys: buffer.readNumber())
    files = try buffer.readFiles()
    compactions = try buffer.readByPartition { (buffer) throws(TopicFormatError) in
      try Compaction(end: buffer.readOrdinal(), tombstoneEnd: buffer.readOrdinal())
    }
    self.method = method
    guard method == .keptCodecs else { return }
    finishedJobs = try buffer.readByPartition { (buffer) throws(TopicFormatError) in try buffer.readOffsetSet() }
  }
}

extension MergeChange {
  private static let version: UInt8 = 1

  private enum Kind: UInt8 {
    case endSegment = 1
    case begin, finish, abandon, mark, stored
  }

  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    func begin(_ kind: Kind) { buffer.writeMultipleIntegers(Self.version, kind.rawValue) }
    switch self {
    case .endSegment: begin(.endSegment)
    case .abandon: begin(.abandon)
    case .begin(let job):
      begin(.begin)
      job.encode(into: &buffer)
    case .finish(let point, let files):
      begin(.finish)
      buffer.writeInteger(point.rawValue, endianness: .little)
      buffer.writeFiles(files)
    case .mark(let marks):
      begin(.mark)
      buffer.writeMarks(marks)
    case .stored(let folder, let files):
      begin(.stored)
      buffer.writeList(folder.map { [$0] } ?? []) { $0.writeFolder($1) }
      buffer.writeFiles(files)
    }
    return buffer
  }

  init(decoding source: ByteBuffer) throws(TopicFormatError) {
    var buffer = source
    let (version, kind): (UInt8, UInt8) = try (buffer.readNumber(), buffer.readNumber())
    guard version == Self.version else { throw .unknownVersion(version) }
    switch Kind(rawValue: kind) {
    case .endSegment: self = .endSegment
    case .abandon: self = .abandon
    case .begin: self = .begin(try MergeJob(from: &buffer))
    case .finish: self = try .finish(point: buffer.readOrdinal(), buffer.readFiles())
    case .mark: self = .mark(try buffer.readMarks())
    case .stored:
      let folders = try buffer.readFolders()
      guard folders.count <= 1 else { throw .invalid("files are stored in several folders at once") }
      self = .stored(folders.first, try buffer.readFiles())
    case nil: throw .unknownChange(kind: kind)
    }
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }
}

extension RecordBatch {
  package static func mergeChange(_ change: MergeChange, timestamp: Timestamp) -> RecordBatch {
    RecordBatch(kind: .mergeChange, payload: change.encoded(), timestamp: timestamp)
  }

  package var beginsSegment: Bool { kind == .mergeChange && mergeChange == .endSegment }

  /// nil for an entry of another kind, and for one that a later version wrote.
  package var mergeChange: MergeChange? { kind == .mergeChange ? try? MergeChange(decoding: payload) : nil }
}

extension ByteBuffer {
  package mutating func readOrdinal<Value: Ordinal>() throws(TopicFormatError) -> Value { Value(try readNumber()) }

  package mutating func readTime() throws(TopicFormatError) -> Timestamp { Timestamp(microseconds: try readNumber()) }

  /// The folders in the order of their first use, then for each of `files` the number of its folder from 1 on, or 0.
  package mutating func writeStored(_ stored: FileMap<RemoteFolder>, of files: [MergedFile]) {
    var (folders, numbers) = ([RemoteFolder](), ByteBuffer())
    for file in files {
      let folder = stored[file]
      if let folder, !folders.contains(folder) { folders.append(folder) }
      let number = folder.flatMap(folders.firstIndex).map { $0 + 1 } ?? 0
      numbers.writeInteger(UInt32(number), endianness: .little)
    }
    writeList(folders) { $0.writeFolder($1) }
    writeImmutableBuffer(numbers)
  }

  package mutating func readStored(of files: [MergedFile]) throws(TopicFormatError) -> FileMap<RemoteFolder> {
    let folders = try readFolders()
    var stored = FileMap<RemoteFolder>()
    for file in files {
      let number = Int(try readNumber() as UInt32)
      guard number <= folders.count else { throw .invalid("a file is stored in an unknown folder") }
      if number > 0 { stored[file] = folders[number - 1] }
    }
    return stored
  }

  fileprivate mutating func writeFolder(_ folder: RemoteFolder) {
    writeText(folder.url)
    writeText(folder.name)
  }

  fileprivate mutating func readFolders() throws(TopicFormatError) -> [RemoteFolder] {
    var folders: [RemoteFolder] = []
    for _ in try readCount() {
      let url = try readText()
      folders.append(RemoteFolder(url: url, name: try readText()))
      guard folders.last?.url == url else { throw .invalid("the URL of a folder is malformed") }
    }
    return folders
  }

  package mutating func writeFiles(_ files: [MergedFile]) {
    writeList(files) {
      $0.writeMultipleIntegers(
        $1.point.rawValue, $1.number, $1.retentionClass.rawValue, $1.bytes, $1.checksum, endianness: .little)
    }
  }

  package mutating func readFiles() throws(TopicFormatError) -> [MergedFile] {
    var files: [MergedFile] = []
    for _ in try readCount() {
      files.append(
        try MergedFile(
          point: readOrdinal(), number: readNumber(), retentionClass: RetentionClass(rawValue: readNumber()),
          bytes: readNumber(), checksum: readNumber()))
    }
    return files
  }

  fileprivate mutating func writeMarks(_ marks: [PartitionNumber: CleanMark]) {
    writeByPartition(marks) { $0.writeMultipleIntegers($1.offset.rawValue, $1.time.microseconds, endianness: .little) }
  }

  fileprivate mutating func readMarks() throws(TopicFormatError) -> [PartitionNumber: CleanMark] {
    try readByPartition { (buffer) throws(TopicFormatError) in
      try CleanMark(offset: buffer.readOrdinal(), time: buffer.readTime())
    }
  }

  /// In order, so that equal values have equal bytes.
  fileprivate mutating func writeByPartition<Value>(
    _ values: [PartitionNumber: Value], _ write: (inout ByteBuffer, Value) -> Void
  ) {
    writeList(values.sorted { $0.key < $1.key }) {
      $0.writeInteger($1.key.rawValue, endianness: .little)
      write(&$0, $1.value)
    }
  }

  fileprivate mutating func readByPartition<Value>(
    _ read: (inout ByteBuffer) throws(TopicFormatError) -> Value
  ) throws(TopicFormatError) -> [PartitionNumber: Value] {
    var values: [PartitionNumber: Value] = [:]
    var last: PartitionNumber?
    for _ in try readCount() {
      let number = PartitionNumber(try readNumber())
      guard last.map({ $0 < number }) ?? true else { throw .invalid("the partitions of a merge are not in order") }
      (values[number], last) = (try read(&self), number)
    }
    return values
  }
}
