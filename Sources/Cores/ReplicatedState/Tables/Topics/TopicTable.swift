package import LogFormat

/// All topics but `log`, and where each of their partitions begins and ends.
///
/// A topic that was deleted and can still come back keeps its partitions here, so that merges keep its records. It cannot be found by
/// its name or ID.
///
/// It follows from the entries of the log alone, so every replica has the same. Copies are cheap, and so is a change after one.
package struct TopicTable: Hashable, Sendable {
  // Both limits decide what a change does: another number needs another cluster version, or replicas would differ.

  /// Each segment begins with all partitions: 2 MiB of these many.
  package static let maximumPartitions = 65_536
  /// Kafka's clients get all partitions of a topic in one answer: 420 kB for these many and three members.
  package static let maximumPartitionsOfTopic = 10_000

  struct Row: Hashable, Sendable {
    var partition: TopicPartition
    /// Index of its topic in `topics`.
    var topic: UInt32
  }

  /// Sorted by partition number.
  var rows = ChunkedArray<Row>()
  /// As they were created, which is the order of their first partitions.
  var topics = ChunkedArray<Topic>()
  /// Indices in `topics`, sorted by name (without deleted topics) and by id. A dictionary of names would cost more than the topics do.
  var byName: [UInt32] = []
  var byID: [UInt32] = []
  /// The indices of the deleted topics, sorted by ``deletionRank(of:)``.
  var byDeletion: [UInt32] = []
  /// The number of the next partition that is created.
  package var nextNumber = PartitionNumber(PartitionNumber.log.rawValue + 1)

  /// Records of topic `log` before it are kept no longer, as the changes of topics say.
  package internal(set) var logStart = Offset(0)
  /// Entries of the log before it hold nothing that is needed, or that is not in merged files.
  package internal(set) var neededFrom = LogIndex(0)

  package init() {}

  /// Whether no topic was ever created, so that all records up to here are of `log`.
  package var isUnused: Bool { nextNumber.rawValue == PartitionNumber.log.rawValue + 1 }

  /// In the order of their numbers.
  package var partitions: some RandomAccessCollection<TopicPartition> { rows.lazy.map(\.partition) }

  /// In the order of their names.
  package var topicsByName: some RandomAccessCollection<Topic> {
    byName.lazy.map { [topics] in topics[Int($0)] }
  }

  package func topic(named name: TopicName) -> Topic? {
    let index = indexByName(of: name)
    guard index < byName.count else { return nil }
    let topic = topics[Int(byName[index])]
    return topic.name == name ? topic : nil
  }

  package func topic(_ id: TopicID) -> Topic? {
    topicIndex(of: id).flatMap { topics[$0].deletedAt == nil ? topics[$0] : nil }
  }

  private var hasDeletedTopics: Bool { !byDeletion.isEmpty }

  /// Those that can still come back, in the order of their deletion.
  package var deletedTopics: [Topic] { Array(topicsByDeletion) }

  /// The same for a caller that needs only the first few.
  package var topicsByDeletion: some RandomAccessCollection<Topic> {
    byDeletion.lazy.map { [topics] in topics[Int($0)] }
  }

  package func deletedTopic(_ id: TopicID) -> Topic? {
    topicIndex(of: id).flatMap { topics[$0].deletedAt == nil ? nil : topics[$0] }
  }

  /// Whether the partition exists, and its topic is not deleted.
  package func isLive(_ number: PartitionNumber) -> Bool {
    guard hasDeletedTopics, number != .log else { return contains(number) }
    return livePartition(number) != nil
  }

  package func topic(of partition: PartitionNumber) -> Topic? {
    rowIndex(of: partition).map { topics[Int(rows[$0].topic)] }
  }

  /// nil for `log`, and when its topic was deleted.
  package func partition(_ number: PartitionNumber) -> TopicPartition? {
    rowIndex(of: number).map { rows[$0].partition }
  }

  /// The same, but nil too while its topic can still come back.
  package func livePartition(_ number: PartitionNumber) -> TopicPartition? {
    guard let index = rowIndex(of: number) else { return nil }
    let row = rows[index]
    return hasDeletedTopics && topics[Int(row.topic)].deletedAt != nil ? nil : row.partition
  }

  /// Whether the partition exists; that of `log` always does.
  package func contains(_ number: PartitionNumber) -> Bool {
    // Until a topic is deleted there are no gaps, and no row has to be loaded.
    rows.count + 1 == nextNumber.rawValue ? number < nextNumber : number == .log || rowIndex(of: number) != nil
  }

  /// The offset that the next record of each partition gets; 0 for one that does not exist.
  package func nextOffsets(of numbers: [PartitionNumber]) -> [Offset] {
    rowIndices(of: numbers).map { $0.map { rows[$0].partition.nextOffset } ?? Offset(0) }
  }

  /// The partition that users call so, `log` included.
  package func number(of index: Int, in topic: String) -> PartitionNumber? {
    if topic == TopicName.log.rawValue { return index == 0 ? .log : nil }
    guard let name = try? TopicName(topic), let partitions = self.topic(named: name)?.partitions,
      partitions.indices.contains(index)
    else { return nil }
    return partitions[index]
  }

  /// The topic names and indexes of those partitions that exist, grouped by topic and sorted.
  package func names(
    of numbers: some Sequence<PartitionNumber>
  ) -> [(topic: TopicName, partitions: [(index: Int, number: PartitionNumber)])] {
    var found: [TopicName: [(index: Int, number: PartitionNumber)]] = [:]
    // Sorting the generic sequence would not be specialised, and take several times as long.
    for number in Array(numbers).sorted() where isLive(number) {
      let topic = topic(of: number)
      found[topic?.name ?? .log, default: []].append((topic?.partitions.sortedIndex { $0 < number } ?? 0, number))
    }
    return found.sorted { $0.key < $1.key }.map { ($0, $1) }
  }

  /// For a caller who named it, as one who wants to change it does.
  package func existingTopic(named name: TopicName) throws(TopicRefusal) -> Topic {
    guard name != .log else { throw .reserved }
    guard let topic = topic(named: name) else {
      throw .unknownName(name, nearest: .nearest(to: name, among: topicsByName.lazy.map(\.name)))
    }
    return topic
  }

  /// A batch of topic records is in the log.
  ///
  /// A partition that does not exist is passed over. Only a defect lets a batch follow the deletion of its topic; the log has it
  /// on every replica then, and a cluster that goes on without those records is better than one that never starts again.
  /// For the same reason the next offset never falls.
  package mutating func append(at index: Int?, nextOffset: Offset, bytes: Int) {
    guard let index else { return }
    var row = rows[index]
    row.partition.nextOffset = max(row.partition.nextOffset, nextOffset)
    row.partition.bytes &+= UInt64(bytes)
    rows[index] = row
  }

  // MARK: Indices

  /// In one tight loop the processor loads many rows at once; between other work it waits for each.
  func rowIndices(of partitions: [PartitionNumber]) -> [Int?] {
    let shift = shiftToRow
    return partitions.map { rowIndex(of: $0, guess: Int($0.rawValue) + shift) }
  }

  func rowIndex(of partition: PartitionNumber) -> Int? {
    rowIndex(of: partition, guess: Int(partition.rawValue) + shiftToRow)
  }

  /// Numbers have no gaps behind the last deleted topic, so counting from the end mostly saves the search.
  private var shiftToRow: Int { rows.count - 1 - Int(rows.last?.partition.number.rawValue ?? 0) }

  @inline(__always)
  private func rowIndex(of partition: PartitionNumber, guess: Int) -> Int? {
    if rows.indices.contains(guess), rows[guess].partition.number == partition { return guess }
    let index = rows.sortedIndex { $0.partition.number < partition }
    return index < rows.count && rows[index].partition.number == partition ? index : nil
  }

  func topicIndex(of id: TopicID) -> Int? {
    let index = indexByID(of: id)
    guard index < byID.count, topics[Int(byID[index])].id == id else { return nil }
    return Int(byID[index])
  }

  /// Where it is in `byName`, or would be.
  func indexByName(of name: TopicName) -> Int {
    byName.sortedIndex { topics[Int($0)].name < name }
  }

  /// Where it is in `byID`, or would be.
  func indexByID(of id: TopicID) -> Int {
    byID.sortedIndex { topics[Int($0)].id < id }
  }

  /// Where the deleted topic at this index of `topics` is in `byDeletion`, or would be.
  func indexByDeletion(of slot: Int) -> Int {
    let rank = deletionRank(of: UInt32(slot))
    return byDeletion.sortedIndex { deletionRank(of: $0) < rank }
  }

  func deletionRank(of slot: UInt32) -> (microseconds: Int64, slot: UInt32) {
    (topics[Int(slot)].deletedAt?.microseconds ?? .max, slot)
  }
}
