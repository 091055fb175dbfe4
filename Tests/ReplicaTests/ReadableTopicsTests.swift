import LogFormat
import NIOCore
import ReplicatedState
import Testing

@testable import Replication

@Suite("Readable topics") struct ReadableTopicsTests {
  private let orders = PartitionNumber(1)
  private let time = Timestamp(microseconds: 1_000_000)

  private func end(_ next: UInt64) -> LogEnd {
    LogEnd(nextIndex: LogIndex(next), nextOffset: Offset(0), lastTerm: Term(1))
  }

  private func stamped(_ entry: RecordBatch, _ index: UInt64) -> RecordBatch {
    entry.stamped(index: LogIndex(index), term: Term(1), baseOffset: Offset(0), appendTime: time)
  }

  private func version(_ index: UInt64) -> RecordBatch { stamped(RecordBatch(clusterVersion: .topics), index) }

  private func creation(_ index: UInt64) throws -> RecordBatch {
    let change = TopicChange.create(
      id: TopicID(high: 0, low: index), name: try TopicName("orders"), partitions: 1, settings: TopicSettings())
    return stamped(.topicChange(change, timestamp: time), index)
  }

  private func records(_ index: UInt64, at offset: UInt64) -> RecordBatch {
    var builder = TopicBatch.Builder()
    builder.append(TopicRecord(value: ByteBuffer(string: "x"), timestamp: time))
    var batch = builder.finish()
    batch.stamp(baseOffset: Offset(offset), term: Term(1))
    return stamped(RecordBatch(topics: [(orders, batch)]), index)
  }

  private func next(_ topics: ReadableTopics) -> UInt64? {
    topics.state?.topics.partition(orders)?.nextOffset.rawValue
  }

  @Test func `What is not committed is not seen`() throws {
    let topics = ReadableTopics(DerivedState(), end: end(1))
    topics.appended([version(1), try creation(2), records(3, at: 0), records(4, at: 1)])
    #expect(topics.moved(readable: end(2)) == .topics)
    #expect(topics.state?.clusterVersion == .topics && next(topics) == nil)
    #expect(topics.moved(readable: end(3)) == .topics)
    #expect(next(topics) == 0)
    #expect(topics.moved(readable: end(5)) == .records([orders, orders]))
    #expect(next(topics) == 2)
    #expect(topics.moved(readable: end(5)) == .none)
  }

  @Test(arguments: [false, true])
  func `A shared state is taken over at its entry, unless that is truncated`(isTruncated: Bool) throws {
    let topics = ReadableTopics(DerivedState(), end: end(1))
    let entries = [version(1), try creation(2), records(3, at: 0)]
    var shared = DerivedState()
    // The view skips entries of `log` and those without effect, so only the shared state knows this term.
    let last = RecordBatch.noOperation(timestamp: time)
      .stamped(index: LogIndex(4), term: Term(2), baseOffset: Offset(0), appendTime: time)
    for entry in entries + [last] { shared.apply(entry) }
    topics.appended(entries + [last])
    #expect(topics.share(shared, asOf: last.index) && !topics.share(shared, asOf: last.index))
    #expect(topics.moved(readable: end(3)) == .topics && next(topics) == 0)
    if isTruncated {
      topics.truncated(from: last.index)
      topics.appended([records(4, at: 1)])
    }
    _ = topics.moved(readable: end(5))
    #expect((topics.state == shared) != isTruncated && next(topics) == (isTruncated ? 2 : 1))
  }

  @Test func `After a start nothing is known until what was found can be read`() throws {
    var found = DerivedState()
    for entry in [version(1), try creation(2), records(3, at: 0)] { found.apply(entry) }
    let topics = ReadableTopics(found, end: end(4))
    #expect(topics.state == nil)
    #expect(topics.moved(readable: end(3)) == .none)
    #expect(topics.moved(readable: end(4)) == .topics)
    #expect(next(topics) == 1)
  }

  @Test func `What is cut off was never there`() throws {
    let topics = ReadableTopics(DerivedState(), end: end(1))
    topics.appended([version(1), try creation(2), records(3, at: 0)])
    topics.truncated(from: LogIndex(3))
    topics.appended([records(3, at: 0), records(4, at: 1)])
    #expect(topics.moved(readable: end(5)) == .topics)
    #expect(next(topics) == 2)
  }

  @Test func `Where what was found is cut, the log tells what is left`() throws {
    var kept = DerivedState()
    for entry in [version(1), try creation(2)] { kept.apply(entry) }
    var found = kept
    found.apply(records(3, at: 0))
    let topics = ReadableTopics(found, end: end(4))
    topics.truncated(from: LogIndex(3))
    topics.appended([records(3, at: 0)])
    #expect(topics.moved(readable: end(4)) == .none)
    topics.found(kept, end: end(3))
    #expect(next(topics) == 1)
  }
}
