package import LogFormat
package import NIOCore

/// Checkpoints. docs/internals/formats.md has the layout.
extension DerivedState {
  /// 1 MiB: a configuration names some dozens of members at most.
  package static let maximumConfigurationBytes = 1 << 20
  /// The maximum encoded size of the state of a cluster without topics.
  package static let maximumLogBytes =
    2 * (8 + 4 + maximumConfigurationBytes) + 8 + 4 + 16 * TermHistory.maximumRuns + ProducerTable.maximumEncodedBytes
  package static let maximumEncodedBytes =
    maximumLogBytes + 4 + TopicTable.maximumEncodedBytes
    + CheckpointSection.all.reduce(0) { $0 + CheckpointSection.headerBytes + $1.maximumBytes }

  /// The approximate size of the large tables in a checkpoint.
  package var largeTableBytes: Int { CheckpointSection.all.reduce(0) { $0 + ($1.largeBytes?(self) ?? 0) } }

  /// Without the append time, which stands in the segment's header.
  package func encoded() -> ByteBuffer { encodedWithRows().bytes }

  /// The same, and where the rows of partitions begin in it; 0 when there are none. A cluster of an earlier version has the bytes that
  /// the releases of that version wrote.
  package func encodedWithRows(omitsLargeTables: Bool = false) -> (bytes: ByteBuffer, partitionRows: Int) {
    var buffer = encodedLog()
    guard clusterVersion.has(.topics) else { return (buffer, 0) }
    buffer.writeInteger(clusterVersion.rawValue, endianness: .little)
    let rows = buffer.readableBytes
    topics.encode(into: &buffer)
    guard clusterVersion.has(.checkpointSections) else {
      for section in CheckpointSection.ofVersion2 { section.encode(self, &buffer) }
      return (buffer, rows)
    }
    for section in sections(omitsLargeTables: omitsLargeTables) where section.isOmitted?(self) != true {
      buffer.writeMultipleIntegers(section.tag, UInt32(0), endianness: .little)
      let start = buffer.writerIndex
      section.encode(self, &buffer)
      buffer.setInteger(UInt32(buffer.writerIndex - start), at: start - 4, endianness: .little)
    }
    return (buffer, rows)
  }

  private func sections(omitsLargeTables: Bool) -> [CheckpointSection] {
    CheckpointSection.all.filter { clusterVersion.has($0.feature) && !(omitsLargeTables && $0.largeBytes != nil) }
  }

  private mutating func decodeTables(from buffer: inout ByteBuffer, omitsLargeTables: Bool) throws {
    topics = try TopicTable(from: &buffer)
    guard clusterVersion.has(.checkpointSections) else {
      for section in CheckpointSection.ofVersion2 { try section.decode(&self, &buffer) }
      return
    }
    for section in sections(omitsLargeTables: omitsLargeTables) {
      guard buffer.peekInteger(endianness: .little, as: UInt32.self) == section.tag else {
        if section.isOmitted != nil { continue }
        throw TopicFormatError.invalid("section \(section.tag) is missing, or out of order")
      }
      let (_, length): (UInt32, UInt32) = (try buffer.readNumber(), try buffer.readNumber())
      guard var bytes = buffer.readSlice(length: Int(length)) else { throw TopicFormatError.incomplete }
      try section.decode(&self, &bytes)
      guard bytes.readableBytes == 0 else { throw TopicFormatError.trailingBytes(bytes.readableBytes) }
    }
  }

  private func encodedLog() -> ByteBuffer {
    var buffer = ByteBuffer()
    for configuration in [configuration, previousConfiguration] {
      buffer.writeInteger(configuration?.index.rawValue ?? 0, endianness: .little)
      buffer.writeInteger(UInt32(configuration?.payload.readableBytes ?? 0), endianness: .little)
      if let payload = configuration?.payload { buffer.writeImmutableBuffer(payload) }
    }
    buffer.writeInteger(retainedFrom.rawValue, endianness: .little)
    buffer.writeInteger(UInt32(terms.runs.count), endianness: .little)
    for run in terms.runs {
      buffer.writeMultipleIntegers(run.term.rawValue, run.start.rawValue, endianness: .little)
    }
    producers.encode(into: &buffer)
    return buffer
  }

  /// With the append time, for a replica whose log starts with this state.
  package func encodedForReplica() -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeInteger(maximumAppendTime.microseconds, endianness: .little)
    buffer.writeImmutableBuffer(encoded())
    return buffer
  }

  /// The maximum size of the result of ``encodedForReplica()``, in bytes.
  package static let maximumReplicaBytes = 8 + maximumEncodedBytes

  /// nil when the bytes are no such state.
  package init?(decodingForReplica source: ByteBuffer) {
    var buffer = source
    guard let time = buffer.readInteger(endianness: .little, as: Int64.self) else { return nil }
    self.init(decoding: buffer, maximumAppendTime: Timestamp(microseconds: time))
  }

  /// nil when the bytes are no state.
  ///
  /// - Parameter omitsLargeTables: as they were encoded. Those tables are empty then.
  package init?(decoding source: ByteBuffer, maximumAppendTime: Timestamp, omitsLargeTables: Bool = false) {
    var buffer = source
    guard let newest = Self.readConfiguration(from: &buffer), let previous = Self.readConfiguration(from: &buffer),
      newest.map({ $0.index > previous?.index ?? LogIndex(0) }) ?? (previous == nil),
      let (retainedFrom, count) = buffer.readMultipleIntegers(endianness: .little, as: (UInt64, UInt32).self),
      count <= TermHistory.maximumRuns
    else { return nil }
    var runs: [TermHistory.Run] = []
    for _ in 0..<count {
      guard let (term, start) = buffer.readMultipleIntegers(endianness: .little, as: (UInt64, UInt64).self) else {
        return nil
      }
      runs.append(TermHistory.Run(term: Term(term), start: LogIndex(start)))
    }
    guard let terms = TermHistory(runs: runs), let producers = ProducerTable(from: &buffer) else { return nil }
    if buffer.readableBytes > 0 {
      guard let version = buffer.readInteger(endianness: .little, as: UInt32.self),
        version >= ClusterVersion.topics.rawValue, version <= ClusterVersion.newest.rawValue
      else { return nil }
      clusterVersion = ClusterVersion(rawValue: version)
      do { try decodeTables(from: &buffer, omitsLargeTables: omitsLargeTables) } catch { return nil }
      guard buffer.readableBytes == 0 else { return nil }
    }
    self.maximumAppendTime = maximumAppendTime
    self.retainedFrom = Offset(retainedFrom)
    self.terms = terms
    self.producers = producers
    configuration = newest
    previousConfiguration = previous
  }

  /// nil when the bytes are none; the inner nil when there is no configuration.
  private static func readConfiguration(from buffer: inout ByteBuffer) -> Configuration?? {
    guard let (index, length) = buffer.readMultipleIntegers(endianness: .little, as: (UInt64, UInt32).self),
      length <= maximumConfigurationBytes, index > 0 || length == 0, let payload = buffer.readSlice(length: Int(length))
    else { return nil }
    guard index > 0 else { return .some(nil) }
    return Configuration(index: LogIndex(index), payload: ByteBuffer(bytes: payload.readableBytesView))
  }
}
