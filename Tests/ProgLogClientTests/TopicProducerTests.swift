import FoundationEssentials
import Testing

@testable import ProgLogClient

@Suite("The client's producers for topics", .timeLimit(.minutes(5)))
struct TopicProducerTests {
  private func log(_ topics: [String: Int] = ["a": 3]) -> FakeLog {
    let log = FakeLog()
    log.update { $0.topics = topics.mapValues { FakeTopic(partitions: $0) } }
    return log
  }

  private func record(_ number: Int, key: String? = nil) -> TopicRecord {
    TopicRecord(key: key.map { Array($0.utf8) }, value: Array("\(number)".utf8))
  }

  private func offsets(_ acknowledgements: [TopicAcknowledgement]) async throws -> [UInt64] {
    var offsets: [UInt64] = []
    for acknowledgement in acknowledgements { offsets.append(try await acknowledgement.offset) }
    return offsets
  }

  @Test("records of a key stay together and in order, where Kafka's clients would send them")
  func keys() async throws {
    let log = self.log()
    try await log.serve { client in
      let producer = client.makeTopicProducer()
      var sent: [TopicAcknowledgement] = []
      for number in 0..<300 {
        sent.append(try await producer.send(self.record(number, key: ["a", "ab", "abc"][number % 3]), to: "a"))
      }
      let offsets = try await self.offsets(sent)
      #expect(sent.prefix(3).map(\.partition) == [1, 2, 0])
      #expect(offsets == (0..<300).map { UInt64($0 / 3) })
      try await producer.close()
    }
    let texts = log.state.topics["a"]?.texts
    #expect(texts == [2, 0, 1].map { first in stride(from: first, to: 300, by: 3).map(String.init) })
    #expect(log.calls("TopicProduceStream") == 1 && log.calls("ListTopics") == 1)
  }

  @Test("records that are queued together share a batch, as far as the buffer has space")
  func together() async throws {
    try await self.log(["a": 3]).serve { client in
      var configuration = ProducerConfiguration()
      configuration.bufferBytes = 100 * (1 + ProducerQueue.recordOverheadBytes)
      let producer = client.makeTopicProducer(configuration)
      let records = [(record: TopicRecord, partition: Int?)](repeating: (TopicRecord(value: [1]), nil), count: 150)
      let sent = try await producer.send(prefixOf: records[...], to: "a")
      #expect(try await self.offsets(sent) == Array(0..<100))
      #expect(sent.allSatisfy { $0.acknowledgement.batch === sent[0].acknowledgement.batch })
      #expect(sent.last?.acknowledgement.knownOffset == 99)
      try await producer.close()
    }
  }

  @Test("records without a key are spread over all partitions, and one stream serves several topics")
  func spread() async throws {
    let log = self.log(["a": 3, "b": 2])
    try await log.serve { client in
      var configuration = ProducerConfiguration()
      configuration.batchRecords = 5
      let producer = client.makeTopicProducer(configuration)
      var sent: [TopicAcknowledgement] = []
      for number in 0..<60 {
        sent.append(try await producer.send(self.record(number), to: number % 2 == 0 ? "a" : "b"))
      }
      _ = try await self.offsets(sent)
      try await producer.close()
    }
    let topics = log.state.topics
    for name in ["a", "b"] {
      let texts = topics[name]?.texts ?? []
      #expect(texts.allSatisfy { !$0.isEmpty } && texts.reduce(0) { $0 + $1.count } == 30, "\(texts)")
    }
    #expect(log.calls("TopicProduceStream") == 1)
  }

  @Test("keys, headers, times and missing values arrive as they were sent")
  func contents() async throws {
    let log = self.log(["a": 1])
    let time = Date(timeIntervalSince1970: 1_795_273_445.123)
    let headers = [TopicRecord.Header(name: "n", value: [1]), .init(name: "n", value: nil), .init(name: "", value: [])]
    let records = [
      TopicRecord(key: [], value: [0xFF], headers: headers, timestamp: time), TopicRecord(key: [1], value: nil),
      TopicRecord(value: []),
    ]
    try await log.serve { client in
      let offsets = try await client.produce(records: records, to: "a", partition: 0)
      #expect(offsets == 0..<3)
      var read: [ConsumedRecord] = []
      for try await record in client.consume(topic: "a", partition: 0, from: .earliest) { read.append(record) }
      #expect(read.map(\.key) == [[], [1], nil] && read.map(\.value) == [[0xFF], nil, []])
      #expect(read[0].record == records[0] && read[0].record.timestamp == time)
      #expect(read[1].record.timestamp == Date(timeIntervalSince1970: 1))
      #expect(read.map(\.offset) == [0, 1, 2] && read[0].topic == "a" && read[0].partition == 0)
    }
  }

  @Test("answers that are lost cost a second sending and no second record", arguments: [1, 3])
  func lostAnswers(count: Int) async throws {
    let log = self.log()
    log.update { $0.lostAnswers = count }
    try await log.serve { client in
      var configuration = ProducerConfiguration()
      configuration.batchRecords = 7
      let producer = client.makeTopicProducer(configuration)
      var sent: [TopicAcknowledgement] = []
      for number in 0..<500 {
        sent.append(try await producer.send(self.record(number), to: "a", partition: number % 3))
      }
      let offsets = try await self.offsets(sent)
      #expect(offsets == (0..<500).map { UInt64($0 / 3) })
      try await producer.close()
    }
    let texts = log.state.topics["a"]?.texts
    #expect(texts == (0..<3).map { first in stride(from: first, to: 500, by: 3).map(String.init) })
    #expect(log.state.duplicates >= 1)
  }

  @Test("a call that appends by itself is repeated without a second record, and says where the record is")
  func single() async throws {
    let log = self.log()
    log.update { $0.lostAnswers = 1 }
    try await log.serve { client in
      let place = try await client.produce(self.record(1, key: "ab"), to: "a")
      #expect(place.partition == 2 && place.offset == 0)
      for number in 2..<5 {
        let next = try await client.produce(self.record(number), to: "a", partition: 2)
        #expect(next.partition == 2 && next.offset == UInt64(number) - 1)
      }
      let others = try await [client.produce(self.record(5), to: "a"), client.produce(self.record(6), to: "a")]
      #expect(others[1].partition == (others[0].partition + 1) % 3)
    }
    #expect(log.state.topics["a"]?.texts[2].prefix(4) == ["1", "2", "3", "4"] && log.state.duplicates == 1)
  }

  @Test("a new leader gets what is left, and nothing is lost or doubled")
  func newLeader() async throws {
    let log = self.log()
    try await log.serve(nodes: 2) { client in
      let producer = client.makeTopicProducer()
      var sent: [TopicAcknowledgement] = []
      for number in 0..<200 {
        if number == 100 {
          _ = try await self.offsets(sent)
          log.update { $0.leader = 1 }
        }
        sent.append(try await producer.send(self.record(number, key: "a"), to: "a"))
      }
      let offsets = try await self.offsets(sent)
      #expect(offsets == Array(0..<200))
    }
    #expect(log.state.topics["a"]?.texts[1] == (0..<200).map(String.init))
  }

  @Test("what is refused fails alone, and its error says why")
  func refusals() async throws {
    let log = self.log()
    try await log.serve { client in
      let producer = client.makeTopicProducer()
      let large = TopicRecord(value: [UInt8](repeating: 1, count: FakeLog.maximumRecordBytes + 1))
      let failing = [
        (try await producer.send(large, to: "a", partition: 0), "RECORD_TOO_LARGE"),
        (try await producer.send(large, to: "a", partition: 1), "RECORD_TOO_LARGE"),
        (try await producer.send(self.record(1), to: "a", partition: 9), "UNKNOWN_PARTITION"),
        (try await producer.send(self.record(1), to: "b", partition: 0), "UNKNOWN_TOPIC"),
      ]
      let good = try await producer.send(self.record(2), to: "a", partition: 0)
      for (acknowledgement, reason) in failing {
        let error = await #expect(throws: ProgLogError.self) { try await acknowledgement.offset }
        guard case .server(let refusal) = error, refusal.reason == reason else {
          Issue.record("\(String(describing: error))")
          continue
        }
      }
      let offset = try await good.offset
      #expect(offset == 0)
      let error = await #expect(throws: ProgLogError.self) { try await producer.send(self.record(1), to: "b") }
      #expect(error?.description == "the server answered NOT_FOUND: there is no topic \"b\"")
      try await producer.close()
    }
  }

  @Test("partitions that a topic gets are used before long")
  func morePartitions() async throws {
    let log = self.log(["a": 1])
    try await log.serve(refreshInterval: .milliseconds(1)) { client in
      let producer = client.makeTopicProducer()
      var acknowledgement = try await producer.send(self.record(0, key: "a"), to: "a")
      #expect(acknowledgement.partition == 0)
      log.update { $0.topics["a"]?.partitions += [.init(), .init()] }
      while acknowledgement.partition != 1 {
        acknowledgement = try await producer.send(self.record(0, key: "a"), to: "a")
        _ = try await acknowledgement.offset
      }
    }
  }

  @Test("a server that lacks a method is named as an older release, whatever is asked of it")
  func oldRelease() async throws {
    let log = FakeLog(["x"])
    log.update { $0.hasTopics = false }
    try await log.serve { client in
      let producer = client.makeTopicProducer()
      let pending = try await producer.send(self.record(1), to: "a", partition: 0)
      let attempts: [() async throws -> Void] = [
        { _ = try await client.topics() }, { _ = try await client.produce(self.record(1), to: "a", partition: 0) },
        { _ = try await client.offsets(topic: "a", partition: 0) }, { _ = try await pending.offset },
        { for try await _ in client.consume(topic: "a", partition: 0, from: .offset(0), follow: true) {} },
      ]
      for attempt in attempts {
        let error = await #expect(throws: ProgLogError.self) { try await attempt() }
        #expect(error?.description.hasPrefix("the server answered UNIMPLEMENTED: unknown method /") == true)
        #expect(error?.description.hasSuffix(": it runs an older release, so upgrade all servers") == true)
      }
      let offsets = try await client.offsets()
      #expect(offsets == 0..<1)
    }
  }
}
