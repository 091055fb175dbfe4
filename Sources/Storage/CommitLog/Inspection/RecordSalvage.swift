package import LogFormat
import NIOCore
package import ReplicatedState

/// Finds every batch with a valid checksum in a directory's merged files and stores, whatever else is damaged or missing.
///
/// It does not judge which records still count, so it also finds those that were deleted, aborted or never committed.
package struct RecordSalvage {
  package enum Contents {
    case log(RecordBatch)
    case topic(TopicBatch)
  }

  package struct Batch {
    package let contents: Contents
    /// nil: no sound byte says it.
    package let place: (topic: TopicName, partition: Int)?
    /// A topic's batch has no checksum of its own for its base offset.
    package let hasVerifiedOffset: Bool
  }

  /// A bad sector costs the batches in a range of this size.
  private static let readBytes = 64 << 10
  /// Every entry begins with this byte.
  private static let firstOfMagic = UInt8(ascii: "P")

  private let directory: Directory
  private let names: [String]
  private var places: [PartitionNumber: (topic: TopicName, partition: Int)] = [.log: (.log, 0)]

  package init(directory path: String, fileSystem: any FileSystem = DiskFileSystem()) throws(LogError) {
    directory = Directory(existing: path, in: fileSystem)
    names = try directory.names().sorted()
    guard names.contains(where: { $0.hasSuffix(Store.suffix) || $0.hasSuffix(MergedFile.suffix) }) else {
      throw .notALog(directory: path)
    }
    for name in names where name.hasSuffix(Store.suffix) || name.hasSuffix(HeadCopy.suffix) {
      _ = try LogError.unlessDamaged { () throws(LogError) in try learnTopics(from: name) }
    }
  }

  /// Calls `body` with the batches of the merged files, and then with those of the stores, each in the order of its file.
  package func forEachBatch(_ body: (Batch) throws -> Void) throws {
    for name in names where name.hasSuffix(MergedFile.suffix) { try search(mergedFile: name, body) }
    for name in names where name.hasSuffix(Store.suffix) { try search(store: name, body) }
  }

  /// Entries name only the numbers of partitions. The topics follow from a checkpoint and the entries after it.
  private mutating func learnTopics(from name: String) throws(LogError) {
    guard let (header, checkpoint) = try HeadCopy.head(of: directory.open(name, .reading)),
      var state = DerivedState(
        decoding: checkpoint, maximumAppendTime: header.maximumAppendTime, omitsLargeTables: header.omitsLargeTables)
    else { return }
    learnTopics(of: state)
    guard name.hasSuffix(Store.suffix) else { return }
    let store = try Store.open(in: directory, base: header.base.nextIndex, incarnation: header.incarnation, .reading)
    var cursor = store.scan(to: FilePosition(try store.file.size()))
    while case .batch(let entry, _) = try cursor.next() { state.apply(entry) }
    learnTopics(of: state)
  }

  private mutating func learnTopics(of state: DerivedState) {
    for partition in state.topics.partitions {
      guard let topic = state.topics.topic(of: partition.number) else { continue }
      places[partition.number] = (topic.name, topic.partitions.sortedIndex { $0 < partition.number })
    }
  }

  private func search(store name: String, _ body: (Batch) throws -> Void) throws {
    let file = try directory.open(name, .reading)
    var bytes = try read(file, 0..<file.size())
    while bytes.readableBytes > 0 {
      guard let length = try? RecordBatch.encodedLength(in: bytes) else {
        let view = bytes.readableBytesView
        bytes.moveReaderIndex(to: view.dropFirst().firstIndex(of: Self.firstOfMagic) ?? view.endIndex)
        continue
      }
      var source = bytes
      // Skipping a damaged batch whole keeps the contents of its records from being taken for entries.
      bytes.moveReaderIndex(forwardBy: min(length, bytes.readableBytes))
      guard let entry = try? RecordBatch(decoding: &source) else { continue }
      if entry.kind == .records { try body(batch(.log(entry), of: .log)) }
      for part in entry.topicParts { try body(batch(.topic(part.batch), of: part.partition)) }
    }
  }

  private func search(mergedFile name: String, _ body: (Batch) throws -> Void) throws {
    let reader = try MergedFileReader(name, in: directory)
    let size = try reader.file.size()
    guard let file = MergedFile(name: name, bytes: size),
      let runs = try LogError.unlessDamaged({ () throws(LogError) in try reader.runs(of: file) })
    else { return try search(read(reader.file, 0..<size), of: nil, body) }
    for stored in runs {
      let partition = stored.run.partition
      guard let blocks = try LogError.unlessDamaged({ () throws(LogError) in try reader.blocks(of: stored) }) else {
        try search(read(reader.file, stored.position..<stored.end), of: partition, body)
        continue
      }
      for block in blocks {
        let sound = try LogError.unlessDamaged { () throws(LogError) in try reader.batches(in: block, of: partition) }
        guard let sound else {
          try search(read(reader.file, block.position..<block.position + UInt64(block.bytes)), of: partition, body)
          continue
        }
        for merged in sound {
          switch merged.contents {
          case .log(let entry): try body(batch(.log(entry), of: partition))
          case .topic(let records): try body(batch(.topic(records), of: partition))
          }
        }
      }
    }
  }

  /// Tries every position of a merged file's damaged part.
  private func search(_ damaged: ByteBuffer, of partition: PartitionNumber?, _ body: (Batch) throws -> Void) throws {
    var bytes = damaged
    while bytes.readableBytes > 0 {
      if partition ?? .log == .log, let entry = try? RecordBatch(decoding: &bytes) {
        try body(batch(.log(entry), of: .log))
      } else if partition != .log, let records = try? TopicBatch(decoding: &bytes, mayHaveHoles: true) {
        try body(Batch(contents: .topic(records), place: partition.flatMap { places[$0] }, hasVerifiedOffset: false))
      } else {
        bytes.moveReaderIndex(forwardBy: 1)
      }
    }
  }

  private func batch(_ contents: Contents, of partition: PartitionNumber) -> Batch {
    Batch(contents: contents, place: places[partition], hasVerifiedOffset: true)
  }

  /// Returns zeros in the place of bad sectors.
  private func read(_ file: any File, _ range: Range<UInt64>) throws(LogError) -> ByteBuffer {
    var bytes = ByteBuffer()
    for position in stride(from: range.lowerBound, to: range.upperBound, by: Self.readBytes) {
      let count = min(Self.readBytes, Int(range.upperBound - position))
      let piece = try LogError.unlessDamaged { () throws(LogError) in try file.read(at: position, count: count) }
      bytes.writeImmutableBuffer(piece ?? ByteBuffer(repeating: 0, count: count))
    }
    return bytes
  }
}
