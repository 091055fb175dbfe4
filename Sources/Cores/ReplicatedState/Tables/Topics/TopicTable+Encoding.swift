import LogFormat
package import NIOCore

/// Equal tables have equal bytes: a header of fixed size; a row for each partition, sorted by number; then the topics, as they
/// were created. So one partition is found on the disk by a binary search among the rows, without reading the rest.
extension TopicTable {
  /// Counts of partitions and topics, the next partition number, 0, start of `log`, first index that is needed.
  package static let headerBytes = 4 * 4 + 2 * 8

  private static let maximumTopicBytes =
    TopicID.encodedBytes + TopicName.maximumEncodedBytes + TopicSettings.maximumEncodedBytes + 4 + 16
  /// 180 MB: each partition is the only one of a topic with the longest name and settings. With names of 20 characters and no owners it is 6 MB.
  package static let maximumEncodedBytes =
    headerBytes + maximumPartitions * (TopicPartition.encodedBytes + maximumTopicBytes + 4)

  /// A flag in the header: a list of the topics that are deleted, with the times, follows the topics. Version 2 has none.
  private static let hasDeletions: UInt32 = 1 << 31

  package func encode(into buffer: inout ByteBuffer) {
    let deleted = topics.enumerated().compactMap { slot, topic in topic.deletedAt.map { (UInt32(slot), $0) } }
    buffer.writeMultipleIntegers(
      UInt32(rows.count), UInt32(topics.count), nextNumber.rawValue, deleted.isEmpty ? 0 : Self.hasDeletions,
      logStart.rawValue, neededFrom.rawValue,
      endianness: .little)
    for row in rows { row.partition.encode(into: &buffer) }
    for topic in topics {
      topic.id.encode(into: &buffer)
      topic.name.encode(into: &buffer)
      topic.settings.encode(into: &buffer)
      buffer.writeInteger(UInt32(topic.partitions.count), endianness: .little)
      for number in topic.partitions { buffer.writeInteger(number.rawValue, endianness: .little) }
    }
    guard !deleted.isEmpty else { return }
    buffer.writeList(deleted) { $0.writeMultipleIntegers($1.0, $1.1.microseconds, endianness: .little) }
  }

  package init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    guard
      let (partitionCount, topicCount, nextNumber, flags, logStart, neededFrom) = buffer.readMultipleIntegers(
        endianness: .little, as: (UInt32, UInt32, UInt32, UInt32, UInt64, UInt64).self)
    else { throw .incomplete }
    guard flags & ~Self.hasDeletions == 0 else { throw .unknownFlags(flags, of: .log) }
    guard partitionCount <= Self.maximumPartitions, topicCount <= partitionCount, nextNumber > partitionCount else {
      throw .invalid("\(partitionCount) partitions of \(topicCount) topics before partition number \(nextNumber)")
    }
    self.nextNumber = PartitionNumber(nextNumber)
    self.logStart = Offset(logStart)
    self.neededFrom = LogIndex(neededFrom)
    try readRows(Int(partitionCount), from: &buffer)
    try readTopics(Int(topicCount), from: &buffer)
    if flags != 0 { try readDeletions(from: &buffer) }
    try makeIndices()
  }

  /// Until the topics are read, a partition has none.
  private static let noTopic = UInt32.max

  private mutating func readRows(_ count: Int, from buffer: inout ByteBuffer) throws(TopicFormatError) {
    var last = PartitionNumber.log
    for _ in 0..<count {
      let partition = try TopicPartition(from: &buffer)
      guard partition.number > last, partition.number < nextNumber else {
        throw .invalid("partition number \(partition.number) stands between \(last) and \(nextNumber)")
      }
      rows.append(Row(partition: partition, topic: Self.noTopic))
      last = partition.number
    }
  }

  private mutating func readTopics(_ count: Int, from buffer: inout ByteBuffer) throws(TopicFormatError) {
    var last = PartitionNumber.log
    var partitionsFound = 0
    for index in 0..<count {
      let id = try TopicID(from: &buffer)
      let name = try TopicName(from: &buffer)
      let settings = try TopicSettings(from: &buffer)
      let partitions = try readPartitions(ofTopicAt: index, from: &buffer)
      guard name != .log, partitions[0] > last else { throw .invalid("topic \"\(name)\" is out of order") }
      last = partitions[0]
      partitionsFound += partitions.count
      topics.append(Topic(id: id, name: name, partitions: Topic.Partitions(partitions), settings: settings))
    }
    guard partitionsFound == rows.count else {
      throw .invalid("\(rows.count - partitionsFound) partitions have no topic")
    }
  }

  private mutating func readDeletions(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    var next = 0
    for _ in try buffer.readCount() {
      let slot = Int(try buffer.readNumber() as UInt32)
      guard slot >= next, slot < topics.count else {
        throw .invalid("deleted topic \(slot) is unknown or out of order")
      }
      topics[slot].deletedAt = Timestamp(microseconds: try buffer.readNumber())
      next = slot + 1
    }
    guard next > 0 else { throw .invalid("the list of deleted topics is empty") }
  }

  private mutating func makeIndices() throws(TopicFormatError) {
    let count = topics.count
    byName = (0..<UInt32(count)).filter { topics[Int($0)].deletedAt == nil }.sorted {
      topics[Int($0)].name < topics[Int($1)].name
    }
    byID = (0..<UInt32(count)).sorted { topics[Int($0)].id < topics[Int($1)].id }
    byDeletion = (0..<UInt32(count)).filter { topics[Int($0)].deletedAt != nil }.sorted {
      deletionRank(of: $0) < deletionRank(of: $1)
    }
    for (one, next) in zip(byName, byName.dropFirst()) where topics[Int(one)].name == topics[Int(next)].name {
      throw .invalid("two topics have the name \"\(topics[Int(one)].name)\"")
    }
    for (one, next) in zip(byID, byID.dropFirst()) where topics[Int(one)].id == topics[Int(next)].id {
      throw .invalid("two topics have the id \(topics[Int(one)].id)")
    }
  }

  private mutating func readPartitions(
    ofTopicAt index: Int, from buffer: inout ByteBuffer
  ) throws(TopicFormatError) -> [PartitionNumber] {
    guard let count = buffer.readInteger(endianness: .little, as: UInt32.self) else { throw .incomplete }
    guard 1...Self.maximumPartitionsOfTopic ~= Int(count) else { throw .invalid("a topic has \(count) partitions") }
    var numbers: [PartitionNumber] = []
    for _ in 0..<count {
      guard let number = buffer.readInteger(endianness: .little, as: UInt32.self).map(PartitionNumber.init(rawValue:))
      else { throw .incomplete }
      guard number > numbers.last ?? .log, let row = self.rowIndex(of: number), rows[row].topic == Self.noTopic else {
        throw .invalid("partition number \(number) is not there, out of order or in two topics")
      }
      rows[row].topic = UInt32(index)
      numbers.append(number)
    }
    return numbers
  }
}
