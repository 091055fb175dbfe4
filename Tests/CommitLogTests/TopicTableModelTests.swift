import NIOCore
import TestSupport
import Testing

@testable import LogFormat
@testable import ReplicatedState

/// Random changes to the table of topics and to plain dictionaries that it must agree with.
@Suite("Topics against a model")
struct TopicTableModelTests {
  private struct Model {
    struct Topic {
      var id: TopicID
      var settings: TopicSettings
      var partitions: [UInt32]
    }

    var topics: [TopicName: Topic] = [:]
    /// By number: start, end, bytes.
    var partitions: [UInt32: [UInt64]] = [:]
    var created: UInt32 = 0
    var logStart: UInt64 = 0
    var neededFrom: UInt64 = 0

    mutating func add(_ count: Int) -> [UInt32] {
      let numbers = (0..<UInt32(count)).map { created + 1 + $0 }
      for number in numbers { partitions[number] = [0, 0, 0] }
      created += UInt32(count)
      return numbers
    }

    /// - Returns: whether the change is allowed, whatever it changes.
    mutating func apply(_ change: TopicChange) -> Bool {
      switch change {
      case .create(let id, let name, let count, let settings):
        if let topic = topics[name] { return topic.partitions.count == count && topic.settings == settings }
        guard name != "log", 1...10_000 ~= count, !topics.values.contains(where: { $0.id == id }) else { return false }
        topics[name] = Topic(id: id, settings: settings, partitions: add(count))
      case .alter(let id, let count, let settings):
        guard let (name, topic) = topics.first(where: { $0.value.id == id }) else { return false }
        let wanted = count ?? topic.partitions.count
        guard topic.partitions.count...10_000 ~= wanted else { return false }
        let added = add(wanted - topic.partitions.count)
        topics[name]?.partitions += added
        topics[name]?.settings = settings ?? topic.settings
      case .delete(let id):
        guard let (name, topic) = topics.first(where: { $0.value.id == id }) else { return true }
        topics[name] = nil
        for number in topic.partitions { partitions[number] = nil }
      // Version3Tests has these.
      case .softDelete, .undelete: return false
      case .moveStarts(let log, let index, let starts):
        let isAllowed = starts.allSatisfy { number, start in
          let end = partitions[number.rawValue]?[1] ?? UInt64.max
          return number.rawValue >= 1 && number.rawValue <= created && start.rawValue <= end
        }
        guard isAllowed else { return false }
        logStart = max(logStart, log.rawValue)
        neededFrom = max(neededFrom, index.rawValue)
        for (number, start) in starts {
          guard let before = partitions[number.rawValue]?[0] else { continue }
          partitions[number.rawValue]?[0] = max(before, start.rawValue)
        }
      }
      return true
    }
  }

  @Test(
    "any changes leave what the model has, on each replica and in each checkpoint", arguments: 0..<8 as Range<UInt64>)
  func changes(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    var model = Model()
    var table = TopicTable()
    // It starts again from a checkpoint now and then.
    var replica = table
    for step in 0..<80 {
      let place: Comment = "seed \(seed) step \(step)"
      if Bool.random(using: &random), model.created > 0 {
        let number = UInt32.random(in: 1...model.created, using: &random)
        let bytes = Int.random(in: 1...1000, using: &random)
        let end = (model.partitions[number]?[1] ?? 0) + UInt64.random(in: 1...20, using: &random)
        if let before = model.partitions[number] {
          model.partitions[number] = [before[0], end, before[2] + UInt64(bytes)]
        }
        table.append(to: PartitionNumber(number), nextOffset: Offset(end), bytes: bytes)
        replica.append(to: PartitionNumber(number), nextOffset: Offset(end), bytes: bytes)
      } else {
        let change = change(model, &random)
        #expect(try TopicChange(decoding: change.encoded()) == change, place)
        let before = table
        let verdict = table.verdict(on: change)
        table.apply(change)
        replica.apply(change)
        #expect((verdict == .next) == (table != before), place)
        if model.apply(change) {
          #expect(table.verdict(on: change) == .done, place)
        } else if case .refused = verdict {
        } else {
          Issue.record("\(verdict) on \(change), \(place)")
        }
      }
      compare(table, model, place)
      if Int.random(in: 0..<10, using: &random) == 0 { replica = try decoded(replica) }
      try #require(replica == table, place)
      #expect(replica.hashValue == table.hashValue, place)
      #expect(encoded(replica) == encoded(table), place)
    }
  }

  private func change(_ model: Model, _ random: inout SeededGenerator) -> TopicChange {
    func count() -> Int { [0, 1, 1, 2, 3, 4, 20, 10_001].randomElement(using: &random) ?? 1 }
    func settings() -> TopicSettings {
      TopicSettings(
        retentionMilliseconds: Bool.random(using: &random) ? 1 : nil,
        retentionBytes: Int.random(in: 0..<3, using: &random) == 0 ? 2 : nil)
    }
    // Few, so that topics meet again.
    let id = TopicID(high: UInt64.random(in: 0...2, using: &random), low: UInt64.random(in: 0...4, using: &random))
    let name: TopicName = ["a", "B", "b", "b.b", "c-1", "c_1", "log"].randomElement(using: &random) ?? "a"
    switch Int.random(in: 0..<10, using: &random) {
    case 0..<3: return .create(id: id, name: name, partitions: count(), settings: settings())
    case 3..<6:
      return .alter(
        id: model.topics[name]?.id ?? id, partitions: Bool.random(using: &random) ? count() : nil,
        settings: Bool.random(using: &random) ? settings() : nil)
    case 6: return .delete(id: model.topics[name]?.id ?? id)
    default:
      var starts: [PartitionNumber: Offset] = [:]
      for _ in 0..<Int.random(in: 0...4, using: &random) {
        // 0 has no bytes: the start of `log` stands by itself.
        let number = UInt32.random(in: 1...model.created + 1, using: &random)
        let end = model.partitions[number]?[1] ?? 0
        starts[PartitionNumber(number)] = Offset(UInt64.random(in: 0...end + 1, using: &random))
      }
      return .moveStarts(
        log: Offset(UInt64.random(in: 0...UInt64(model.created), using: &random)),
        index: LogIndex(UInt64.random(in: 0...UInt64(model.created), using: &random)), partitions: starts)
    }
  }

  private func compare(_ table: TopicTable, _ model: Model, _ place: Comment) {
    #expect(table.topicsByName.map(\.name) == model.topics.keys.sorted(), place)
    for (name, expected) in model.topics {
      let topic = table.topic(named: name)
      #expect(topic?.id == expected.id, place)
      #expect(topic?.settings == expected.settings, place)
      #expect(topic?.partitions.map(\.rawValue) == expected.partitions, place)
      #expect(table.topic(expected.id) == topic, place)
      #expect(expected.partitions.allSatisfy { table.topic(of: PartitionNumber($0))?.id == expected.id }, place)
    }
    let rows = table.partitions.map {
      [UInt64($0.number.rawValue), $0.startOffset.rawValue, $0.nextOffset.rawValue, $0.bytes]
    }
    #expect(rows == model.partitions.sorted { $0.key < $1.key }.map { [UInt64($0.key)] + $0.value }, place)
    #expect(table.logStart.rawValue == model.logStart, place)
    #expect(table.neededFrom.rawValue == model.neededFrom, place)
  }

  // MARK: Bytes

  private func encoded(_ table: TopicTable) -> ByteBuffer {
    var buffer = ByteBuffer()
    table.encode(into: &buffer)
    return buffer
  }

  private func decoded(_ table: TopicTable) throws -> TopicTable {
    var buffer = encoded(table)
    let decoded = try TopicTable(from: &buffer)
    #expect(buffer.readableBytes == 0)
    return decoded
  }

  private var sample: TopicTable {
    var table = TopicTable()
    for number in 1...5 as ClosedRange<UInt64> {
      let settings = number == 3 ? TopicSettings(retentionBytes: 7) : TopicSettings()
      table.apply(
        .create(
          id: TopicID(high: 9 - number, low: 0), name: .numbered(number), partitions: Int(number), settings: settings))
    }
    table.apply(.delete(id: TopicID(high: 7, low: 0)))
    table.apply(.alter(id: TopicID(high: 8, low: 0), partitions: 2, settings: nil))
    for number in 1...16 as ClosedRange<UInt32> {
      table.append(to: PartitionNumber(number), nextOffset: Offset(UInt64(number) * 10), bytes: 100)
    }
    return table
  }

  @Test("one partition is found among the rows without the rest")
  func binarySearch() throws {
    let bytes = encoded(sample)
    let count: UInt32 = try #require(bytes.getInteger(at: 0, endianness: .little))
    func row(_ place: Int) throws -> TopicPartition {
      let position = TopicTable.headerBytes + place * TopicPartition.encodedBytes
      var row = try #require(bytes.getSlice(at: position, length: TopicPartition.encodedBytes))
      return try TopicPartition(from: &row)
    }
    for number in (0...17).map({ PartitionNumber($0) }) {
      var places = 0..<Int(count)
      while places.count > 1 {
        let middle = places.lowerBound + places.count / 2
        places = try row(middle).number <= number ? middle..<places.upperBound : places.lowerBound..<middle
      }
      let found = try row(places.lowerBound)
      #expect((found.number == number ? found : nil) == sample.partition(number))
    }
  }

  @Test("bytes that were changed are refused, or are those of another table", arguments: 0..<50 as Range<UInt64>)
  func damage(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let intact = encoded(sample)
    for _ in 0..<200 {
      var bytes = Array(buffer: intact)
      for _ in 0..<Int.random(in: 1...2, using: &random) {
        let place = Int.random(in: bytes.indices, using: &random)
        bytes[place] =
          [0, 1, 0xFF, bytes[place] &+ 1, .random(in: 0...0xFF, using: &random)].randomElement(using: &random) ?? 0
      }
      if Int.random(in: 0..<10, using: &random) == 0 {
        bytes.removeLast(Int.random(in: 1...bytes.count, using: &random))
      }
      var buffer = ByteBuffer(bytes: bytes)
      guard let table = try? TopicTable(from: &buffer) else { continue }
      #expect(Array(buffer: encoded(table)) == bytes.dropLast(buffer.readableBytes), "seed \(seed)")
    }
  }

  @Test("no table has more bytes than stated")
  func maximum() {
    // The longest names and all settings; one partition each, of which there are 128 times as many at most.
    var table = TopicTable()
    let count = TopicTable.maximumPartitions / 128
    var settings = TopicSettings(
      retentionMilliseconds: 1, retentionBytes: 1, owner: String(repeating: "o", count: TopicSettings.maximumOwnerBytes)
    )
    settings.cleanup = .compact
    (settings.minimumLagMilliseconds, settings.maximumLagMilliseconds, settings.tombstoneMilliseconds) = (1, 1, 1)
    (settings.replicationFactor, settings.maximumBatchBytes, settings.usesAppendTime) = (1, 1, true)
    (settings.timestampBeforeMilliseconds, settings.timestampAfterMilliseconds) = (1, 1)
    settings.written = ["a": String(repeating: "v", count: TopicSettings.maximumWrittenBytes - 5)]
    for number in 0..<UInt64(count) {
      let name = TopicName(stringLiteral: String(repeating: "x", count: 246) + String(number + 100))
      table.apply(
        .create(
          id: TopicID(high: 0, low: number), name: name, partitions: 1,
          settings: settings))
    }
    #expect(table.partitions.count == count)
    let rows = encoded(table).readableBytes - TopicTable.headerBytes
    // A deleted topic adds its slot and a time, and the first one the length of their list.
    let deletions = count * (4 + 8 + 4)
    #expect((rows + deletions) * 128 == TopicTable.maximumEncodedBytes - TopicTable.headerBytes)
  }
}
