import FoundationEssentials
import ProgLogAPI
import Testing

@testable import ProgLogClient

/// The queue of a producer for topics, driven by hand.
@Suite("What a producer has to send to topics")
struct TopicQueueTests {
  private let now = ContinuousClock.now

  /// A record is charged 65 bytes: a batch takes two.
  private func queue(_ change: (inout ProducerConfiguration) -> Void = { _ in }) -> TopicQueue {
    var configuration = ProducerConfiguration()
    configuration.batchBytes = 130
    configuration.deliveryTimeout = .seconds(10)
    change(&configuration)
    return TopicQueue(configuration, identity: ProducerIdentity(id: 7), firstTurn: 0)
  }

  /// Each as `TOPIC/PARTITION:VALUES`.
  private func add(_ records: String..., to queue: inout TopicQueue) {
    for record in records {
      let parts = record.split(separator: ":")
      let place = parts[0].split(separator: "/")
      for value in parts[1].split(separator: ",") {
        _ = queue.add(
          TopicRecord(value: [UInt8(value) ?? 0]), to: String(place[0]), .partition(Int(place[1]) ?? 0), at: self.now)
      }
    }
  }

  /// Returns the batches sent now: topic, partition, epoch, sequence and values of each.
  private func sent(_ queue: inout TopicQueue) -> [String] {
    var sent: [String] = []
    while case .send(let sending, _) = queue.nextToSend(at: self.now) {
      let request = TopicQueue.request(for: sending, nil)
      let values = request.records.map { "\($0.value[0])" }.joined(separator: ",")
      sent.append(
        "\(request.topic)/\(request.partition) \(request.producer.epoch)/\(request.producer.sequence):\(values)")
    }
    return sent
  }

  private func failure(_ kind: CallFailure.Kind, uncertainty: Bool = false, reason: LogReason? = nil) -> CallFailure {
    CallFailure(
      kind: kind,
      error: .server(.init(code: "X", message: "no", reason: reason?.rawValue, metadata: [:])),
      leavesOutcomeUnknown: uncertainty)
  }

  private func results(_ completions: [BatchCompletion]) -> [String] {
    completions.map { completion in
      switch completion.result {
      case .success(let offset): "\(offset)"
      case .failure(.outcomeUnknown(let records, _)): "ambiguous for \(records)"
      case .failure(.producerFailed(let failure)):
        "\(failure.reason) \(failure.recordsInDoubt)+\(failure.recordsNotSent)"
      case .failure(.server): "refused"
      case .failure(.deadlineExceeded): "late"
      case .failure(let error): "\(error)"
      }
    }
  }

  private func answer(partition: UInt32, offset: UInt64, count: UInt32) -> Log_V2_ProduceResponse {
    var place = Log_V2_ProduceResponse.Place()
    (place.partition, place.offset, place.count) = (partition, offset, count)
    var answer = Log_V2_ProduceResponse()
    answer.places = [place]
    return answer
  }

  @Test("each partition has its own numbers, and they are served in turns")
  func numbering() throws {
    var queue = self.queue()
    self.add("a/0:1,2,3", "a/1:4", "b/0:5,6", to: &queue)
    #expect(self.sent(&queue) == ["a/0 0/0:1,2", "a/1 0/0:4", "b/0 0/0:5,6", "a/0 0/2:3"])
    #expect(queue.inFlightCount == 4)
    #expect(try queue.take(self.answer(partition: 0, offset: 10, count: 2))?.result == .success(10))
    #expect(throws: ProgLogError.self) { try queue.take(self.answer(partition: 0, offset: 0, count: 1)) }
    #expect(try queue.take(self.answer(partition: 1, offset: 20, count: 1))?.result == .success(20))
    #expect(try queue.take(self.answer(partition: 0, offset: 30, count: 2))?.result == .success(30))
    #expect(try queue.take(self.answer(partition: 0, offset: 12, count: 1))?.result == .success(12))
    #expect(queue.bufferedBytes == 0 && !queue.hasWork && queue.inFlightCount == 0)
    #expect(throws: ProgLogError.self) { try queue.take(self.answer(partition: 0, offset: 0, count: 1)) }
  }

  @Test("five batches of a partition are on their way, and it does not hold up the others")
  func inFlight() {
    var queue = self.queue()
    for number in 0..<12 { self.add("a/0:\(number)", to: &queue) }
    self.add("a/1:99", to: &queue)
    #expect(self.sent(&queue).count == 6)
  }

  @Test("records without a key go to one partition until its batch is gone, then to the next")
  func turns() {
    var queue = self.queue()
    var partitions: [Int] = []
    for number: UInt8 in 0..<5 {
      partitions.append(queue.add(TopicRecord(value: [number]), to: "a", .any(of: 3), at: self.now).partition)
    }
    #expect(partitions == [0, 0, 1, 1, 2])
    _ = self.sent(&queue)
    partitions = (0..<2).map { queue.add(TopicRecord(value: [$0]), to: "a", .any(of: 3), at: self.now).partition }
    #expect(partitions == [0, 0])
    // It has become another topic, with fewer.
    #expect(queue.add(TopicRecord(value: [0]), to: "a", .any(of: 1), at: self.now).partition == 0)
  }

  @Test("the sequence goes on at 0 after 2^31 - 1, and the numbers are Kafka's")
  func numbers() {
    let place = TopicPartition(topic: "a", partition: 0)
    let producer = TopicAppendRequest(
      [TopicRecord(value: nil)], to: place, by: ProducerIdentity(id: 7, epoch: 3), sequence: 1 << 31 + 5
    ).request.producer
    #expect(producer.sequence == 5 && producer.id == 7 && producer.epoch == 3)
    #expect(ProducerIdentity(id: 7, epoch: UInt16(Int16.max)).next.epoch == 0)
    for _ in 0..<100 { #expect(ProducerIdentity().id <= UInt64(Int64.max)) }
  }

  @Test("a refusal concerns one batch; what was sent behind it to other partitions comes again under its numbers")
  func refusal() {
    var queue = self.queue()
    self.add("a/0:1,2,3,4", "a/1:5,6", to: &queue)
    #expect(self.sent(&queue) == ["a/0 0/0:1,2", "a/1 0/0:5,6", "a/0 0/2:3,4"])
    let (after, completions) = queue.streamEnded(self.failure(.final))
    #expect(after == .goOn(afterPause: false) && self.results(completions) == ["refused"])
    #expect(self.sent(&queue).sorted() == ["a/0 0/0:3,4", "a/1 0/0:5,6"])
  }

  @Test("two refusals one after the other are two refusals, and nothing is uncertain")
  func twoRefusals() {
    var queue = self.queue()
    self.add("a/0:1", "a/1:2", to: &queue)
    _ = self.sent(&queue)
    #expect(self.results(queue.streamEnded(self.failure(.final)).1) == ["refused"])
    _ = self.sent(&queue)
    #expect(self.results(queue.streamEnded(self.failure(.final)).1) == ["refused"])
    #expect(queue.failure == nil && queue.bufferedBytes == 0)
  }

  @Test(
    "a topic that is gone takes its records with it, even those that may have been in it",
    arguments: [LogReason.unknownTopic, .topicDeleted, .unknownPartition])
  func missingTopic(reason: LogReason) {
    var queue = self.queue()
    self.add("a/0:1", "b/0:2", to: &queue)
    _ = self.sent(&queue)
    #expect(queue.streamEnded(self.failure(.away, uncertainty: true)).0 == .goOn(afterPause: true))
    #expect(self.sent(&queue) == ["a/0 0/0:1", "b/0 0/0:2"])
    #expect(self.results(queue.streamEnded(self.failure(.final, reason: reason)).1) == ["refused"])
    #expect(queue.failure == nil)
    #expect(self.sent(&queue) == ["b/0 0/0:2"])
  }

  @Test("when the numbering of one partition is lost the producer ends, with what is in ambiguous for all partitions")
  func lostNumbering() {
    var queue = self.queue()
    self.add("a/0:1,2", "a/1:3", to: &queue)
    _ = self.sent(&queue)
    _ = queue.streamEnded(self.failure(.away, uncertainty: true))
    self.add("a/2:4,5,6", to: &queue)
    _ = queue.nextToSend(at: self.now)
    let (after, completions) = queue.streamEnded(self.failure(.final))
    #expect(after == .failed)
    #expect(
      self.results(completions).sorted() == [
        "ambiguous for 3", "ambiguous for 3", "sequenceLost 3+3", "sequenceLost 3+3",
      ])
    #expect(queue.failure != nil && queue.bufferedBytes == 0)
    guard case .end = queue.nextToSend(at: self.now) else {
      Issue.record("it goes on")
      return
    }
  }

  @Test("what could not be sent in its time fails by itself, also when another server led meanwhile")
  func expiry() {
    var queue = self.queue()
    self.add("a/0:1", "a/1:2", to: &queue)
    _ = self.sent(&queue)
    _ = queue.streamEnded(self.failure(.notLeader(hint: nil)))
    #expect(queue.deadline == self.now + .seconds(10))
    #expect(queue.expire(at: self.now + .seconds(9)).isEmpty)
    #expect(self.results(queue.expire(at: self.now + .seconds(10))) == ["late", "late"])
    #expect(queue.failure == nil)
  }

  @Test("the buffer is bounded for all partitions together, with keys and headers")
  func space() {
    var queue = self.queue { $0.bufferBytes = 200 }
    let record = TopicRecord(key: [1, 2], value: [3], headers: [.init(name: "ab", value: [4])])
    #expect(record.byteCount == 22)
    _ = queue.add(record, to: "a", .partition(0), at: self.now)
    #expect(queue.bufferedBytes == 86 && queue.hasSpace(for: 50) && !queue.hasSpace(for: 51))
    _ = queue.add(record, to: "b", .partition(0), at: self.now)
    #expect(!queue.hasSpace(for: 0))
  }

  @Test("a producer that is closed ends when all partitions are done")
  func closing() throws {
    var queue = self.queue { $0.linger = .seconds(60) }
    self.add("a/0:1", "a/1:2", to: &queue)
    #expect(self.sent(&queue).isEmpty)
    #expect(queue.flushAll().count == 2)
    #expect(self.sent(&queue).count == 2)
    self.add("a/1:3", to: &queue)
    queue.close()
    #expect(self.sent(&queue) == ["a/1 0/1:3"] && !queue.isDone)
    for partition in [0, 1, 1] as [UInt32] {
      _ = try queue.take(self.answer(partition: partition, offset: 0, count: 1))
    }
    #expect(queue.isDone)
  }

  @Test("a client that ends reports an unknown outcome for what was sent")
  func abort() {
    var queue = self.queue()
    self.add("a/0:1", "a/1:2", to: &queue)
    _ = queue.nextToSend(at: self.now)
    #expect(self.results(queue.abort()).sorted() == ["ambiguous for 1", "\(ProgLogError.closed)"])
  }
}
