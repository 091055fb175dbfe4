import NIOCore
import TestSupport
import Testing

@testable import LogFormat
@testable import ReplicatedState

/// Tests a leader's verdict on a producer's batch, given its earlier batches to that partition, and the state kept.
@Suite("Producers of topics")
struct TopicProducersTests {
  private static let partition = PartitionNumber(1)

  private static func time(_ seconds: Int64) -> Timestamp { Timestamp(microseconds: seconds * 1_000_000) }

  /// Epoch 3 of producer 7: seven batches, whose sequences go round. The last record has 3.
  private static let producers = {
    var producers = TopicProducers()
    let batches: [(sequence: Int32, count: UInt32, offset: UInt64)] = [
      (.max - 16, 1, 0), (.max - 15, 4, 1), (.max - 11, 5, 5), (.max - 6, 2, 10), (.max - 4, 3, 12), (.max - 1, 3, 15),
      (1, 3, 18),
    ]
    for batch in batches {
      producers.apply(
        TopicProducer(id: 7, epoch: 3, sequence: batch.sequence), to: partition, count: batch.count,
        baseOffset: Offset(batch.offset), appendTime: time(0))
    }
    return producers
  }()

  struct Case: CustomTestStringConvertible, Sendable {
    var id: Int64 = 7
    var partition: UInt32 = 1
    var epoch: Int16 = 3
    var sequence: Int32
    var count: UInt32 = 1
    var verdict: TopicProducers.Verdict
    var testDescription: String {
      "producer \(id) epoch \(epoch) sequence \(sequence) in partition \(partition), \(count) records: \(verdict)"
    }
  }

  @Test(
    "a batch is new, a retry, too old, ahead, or of somebody who was replaced",
    arguments: [
      Case(sequence: 4, verdict: .next),
      Case(sequence: 1, count: 3, verdict: .duplicate(baseOffset: Offset(18))),
      Case(sequence: .max - 1, count: 3, verdict: .duplicate(baseOffset: Offset(15))),
      // The fifth from the end is remembered, the sixth is not.
      Case(sequence: .max - 11, count: 5, verdict: .duplicate(baseOffset: Offset(5))),
      Case(sequence: .max - 15, count: 4, verdict: .tooOld(next: 4)),
      Case(sequence: 1, count: 2, verdict: .tooOld(next: 4)),
      Case(sequence: 3, verdict: .tooOld(next: 4)),
      Case(sequence: 5, verdict: .gap(expected: 4)),
      Case(epoch: 2, sequence: 4, verdict: .fenced(epoch: 3)),
      Case(epoch: 4, sequence: 0, verdict: .next),
      Case(epoch: 4, sequence: 4, verdict: .gap(expected: 0)),
      Case(epoch: 4, sequence: 1, count: 3, verdict: .gap(expected: 0)),
      // Nothing is known: forgotten, or never there.
      Case(id: 8, sequence: 4711, verdict: .next),
      Case(partition: 2, sequence: 4711, verdict: .next),
    ])
  func verdict(_ test: Case) {
    let producer = TopicProducer(id: test.id, epoch: test.epoch, sequence: test.sequence)
    let verdict = Self.producers.verdict(
      on: producer, to: PartitionNumber(test.partition), count: test.count, at: Self.time(0))
    #expect(verdict == test.verdict)
  }

  @Test(
    "after the last sequence comes 0",
    arguments: [(.max, 1, 0), (.max - 1, 1, .max), (.max - 1, 5, 3)] as [(Int32, UInt32, Int32)])
  func wrap(sequence: Int32, count: UInt32, next: Int32) {
    var producers = TopicProducers()
    let last = TopicProducer(id: 1, epoch: 0, sequence: sequence)
    producers.apply(last, to: Self.partition, count: count, baseOffset: Offset(0), appendTime: Self.time(0))
    let producer = TopicProducer(id: 1, epoch: 0, sequence: next)
    #expect(producers.verdict(on: producer, to: Self.partition, count: 1, at: Self.time(0)) == .next)
  }

  @Test("a new epoch forgets the batches of the last one")
  func epoch() {
    var producers = Self.producers
    let begin = TopicProducer(id: 7, epoch: 4, sequence: 0)
    producers.apply(begin, to: Self.partition, count: 1, baseOffset: Offset(21), appendTime: Self.time(0))
    func verdict(_ producer: TopicProducer, _ count: UInt32) -> TopicProducers.Verdict {
      producers.verdict(on: producer, to: Self.partition, count: count, at: Self.time(0))
    }
    #expect(verdict(begin, 1) == .duplicate(baseOffset: Offset(21)))
    #expect(verdict(TopicProducer(id: 7, epoch: 4, sequence: 1), 3) == .next)
    #expect(verdict(TopicProducer(id: 7, epoch: 3, sequence: 4), 1) == .fenced(epoch: 4))
  }

  @Test("producers of a deleted topic go with it, those of log and of other topics stay")
  func deletedTopic() {
    var table = TopicTable()
    for number in 1...2 as ClosedRange<UInt64> {
      let id = TopicID(high: 0, low: number)
      table.apply(.create(id: id, name: .numbered(number), partitions: 2, settings: TopicSettings()))
    }
    var producers = TopicProducers()
    for number in 0...4 as ClosedRange<UInt32> {
      producers.apply(
        first(of: 7), to: PartitionNumber(number), count: 1, baseOffset: Offset(0), appendTime: Self.time(0))
    }
    producers.removeDeleted(from: table)
    #expect(known(producers) == [0, 1, 2, 3, 4])
    table.apply(.delete(id: TopicID(high: 0, low: 1)))
    producers.removeDeleted(from: table)
    #expect(known(producers) == [0, 3, 4])
  }

  private func first(of id: Int64) -> TopicProducer { TopicProducer(id: id, epoch: 0, sequence: 0) }

  /// The partitions in which producer 7 is known.
  private func known(_ producers: TopicProducers) -> [UInt32] {
    (0...4).filter {
      producers.verdict(on: first(of: 7), to: PartitionNumber($0), count: 1, at: Self.time(0)) != .next
    }
  }

  // MARK: The bound

  /// As many as can be. Producer 0 writes a second time, so that producer 1 is silent for longest.
  private static let full = {
    var producers = TopicProducers()
    for id in 0..<Int64(StateLimits.version2.producerPairs) { append(id, at: 1000, to: &producers) }
    append(0, at: 1010, to: &producers, sequence: 1)
    return producers
  }()

  private static func append(_ id: Int64, at seconds: Int64, to producers: inout TopicProducers, sequence: Int32 = 0) {
    producers.apply(
      TopicProducer(id: id, epoch: 0, sequence: sequence), to: partition, count: 1, baseOffset: Offset(0),
      appendTime: time(seconds))
  }

  private func verdict(_ producers: TopicProducers, _ id: Int64, at seconds: Int64) -> TopicProducers.Verdict {
    producers.verdict(on: first(of: id), to: Self.partition, count: 1, at: Self.time(seconds))
  }

  @Test("a new producer takes the place of the one longest silent, after five minutes")
  func eviction() {
    var producers = Self.full
    let new = Int64(StateLimits.version2.producerPairs)
    #expect(verdict(producers, new, at: 1299) == .full(limit: 65_536, retryAfter: .seconds(1)))
    #expect(verdict(producers, new, at: 1300) == .next)
    Self.append(new, at: 1300, to: &producers)
    #expect(producers.states.count == StateLimits.version2.producerPairs)
    #expect([0, 1, 2, new].map { verdict(producers, $0, at: 1300) == .next } == [false, true, false, false])
    // The others go in their turn; the one that wrote again is protected for longer.
    for id in 1..<new { Self.append(new + id, at: 1300, to: &producers) }
    #expect(verdict(producers, 0, at: 1309) != .next)
    #expect(verdict(producers, 1, at: 1309) == .full(limit: 65_536, retryAfter: .seconds(1)))
  }

  @Test("a pair is protected until it can be evicted")
  func protection() {
    let pair = TopicProducers.Pair(producer: 7, partition: Self.partition)
    #expect([299, 300].map { Self.producers.protectedPairs(at: Self.time($0)) } == [[pair], []])
    #expect(!Self.producers.isProtected(.init(producer: 8, partition: Self.partition), at: Self.time(0)))
  }

  @Test("a new producer that was refused is not remembered, should it be in the log all the same")
  func refused() {
    var producers = Self.full
    Self.append(.max, at: 1299, to: &producers)
    #expect(producers.states == Self.full.states)
    #expect(
      verdict(producers, .max, at: 1299).description
        == "65536 pairs of idempotent producer and partition were active in the last 300 s, which is the limit: "
        + "try again in 1 s, or use fewer producers")
  }

  @Test("a leader whose clock is wrong keeps nobody out for long")
  func wrongClock() {
    var producers = Self.full
    let year: Int64 = 31_536_000
    for id in 0..<Int64(StateLimits.version2.producerPairs) {
      Self.append(id, at: 1020 + year, to: &producers, sequence: 2)
    }
    // The next leader's is right.
    Self.append(0, at: 1030, to: &producers, sequence: 3)
    #expect(verdict(producers, .max, at: 1329) == .full(limit: 65_536, retryAfter: .seconds(1)))
    #expect(verdict(producers, .max, at: 1330) == .next)
  }

  // MARK: Against a model

  @Test(
    "any batches are told apart as by a plain list of them",
    arguments: TestLength.sample(0..<40 as Range<UInt64>, oneOf: 3))
  func model(seed: UInt64) throws {
    struct Key: Hashable {
      var id: Int64
      var partition: UInt32
    }
    struct Batch {
      var producer: TopicProducer
      var count: UInt32
      var offset: Offset
    }
    var random = SeededGenerator(seed: seed)
    var log: [Key: [Batch]] = [:]
    var producers = TopicProducers()
    for step in 0..<300 {
      let place: Comment = "seed \(seed) step \(step)"
      let key = Key(id: .random(in: 0...2, using: &random), partition: .random(in: 0...2, using: &random))
      let sent = log[key] ?? []
      var batch = Batch(
        producer: TopicProducer(id: key.id, epoch: 0, sequence: .max - 9), count: .random(in: 1...5, using: &random),
        offset: Offset(UInt64(step)))
      var expected = TopicProducers.Verdict.next
      if let last = sent.last?.producer, let count = sent.last?.count {
        let next = Int32((Int(last.sequence) + Int(count)) % (1 << 31))
        switch Int.random(in: 0..<10, using: &random) {
        case 0:
          let place = Int.random(in: sent.indices, using: &random)
          batch = sent[place]
          if batch.producer.epoch < last.epoch {
            expected = .fenced(epoch: last.epoch)
          } else {
            expected = place >= sent.count - 5 ? .duplicate(baseOffset: batch.offset) : .tooOld(next: next)
          }
        case 1:
          batch.producer = TopicProducer(id: key.id, epoch: last.epoch, sequence: Int32((Int(next) + 1) % (1 << 31)))
          expected = .gap(expected: next)
        case 2: batch.producer = TopicProducer(id: key.id, epoch: last.epoch + 1, sequence: 0)
        default: batch.producer = TopicProducer(id: key.id, epoch: last.epoch, sequence: next)
        }
      }
      let time = Timestamp(microseconds: .random(in: -5...5, using: &random))
      let partition = PartitionNumber(key.partition)
      try #require(
        producers.verdict(on: batch.producer, to: partition, count: batch.count, at: time) == expected, place)
      guard expected == .next else { continue }
      log[key, default: []].append(batch)
      producers.apply(batch.producer, to: partition, count: batch.count, baseOffset: batch.offset, appendTime: time)

      var buffer = encoded(producers)
      let decoded = try TopicProducers(from: &buffer)
      #expect(decoded == producers, place)
      #expect(encoded(decoded) == encoded(producers), place)
      // It goes on from the checkpoint.
      producers = decoded
    }
  }

  // MARK: Bytes

  private func encoded(_ producers: TopicProducers) -> ByteBuffer {
    var buffer = ByteBuffer()
    producers.encode(into: &buffer)
    return buffer
  }

  @Test("the fullest state has the bytes that are stated")
  func maximum() throws {
    var producers = Self.full
    for sequence in 1...4 as ClosedRange<Int32> {
      for id in 0..<Int64(StateLimits.version2.producerPairs) {
        Self.append(id, at: 1000, to: &producers, sequence: sequence)
      }
    }
    var buffer = encoded(producers)
    // The statement is for the largest limit. All pairs are alike, so this table stands for a part of that one.
    let (header, parts) = (
      encoded(TopicProducers()).readableBytes, StateLimits.largest.producerPairs / StateLimits.version2.producerPairs
    )
    #expect(header + parts * (buffer.readableBytes - header) == TopicProducers.maximumEncodedBytes)
    #expect(try TopicProducers(from: &buffer) == producers)
  }

  @Test("bytes that were changed are refused, or are those of another state", arguments: 0..<20 as Range<UInt64>)
  func damage(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    var sample = Self.producers
    for id in 0...3 as ClosedRange<Int64> { Self.append(id, at: id, to: &sample) }
    let intact = encoded(sample)
    for _ in 0..<200 {
      var bytes = Array(buffer: intact)
      let place = Int.random(in: bytes.indices, using: &random)
      bytes[place] =
        [0, 1, 0xFF, bytes[place] &+ 1, .random(in: 0...0xFF, using: &random)].randomElement(using: &random) ?? 0
      if Int.random(in: 0..<10, using: &random) == 0 {
        bytes.removeLast(Int.random(in: 1...bytes.count, using: &random))
      }
      var buffer = ByteBuffer(bytes: bytes)
      guard let producers = try? TopicProducers(from: &buffer) else { continue }
      #expect(Array(buffer: encoded(producers)) == bytes.dropLast(buffer.readableBytes), "seed \(seed)")
    }
  }
}
