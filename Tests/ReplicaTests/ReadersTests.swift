import LogFormat
import Logging
import NIOCore
import NIOPosix
import ReplicatedState
import Testing

@testable import ReplicaInterface
@testable import Replication

@Suite("Readers") struct ReadersTests {
  /// Readers of a log with one topic, to which entries are committed by hand.
  private final class Fixture {
    static let orders = PartitionNumber(1)
    static let id = TopicID(high: 0, low: 1)
    static let time = Timestamp(microseconds: 1_000_000)

    let views: StateViews
    let deliveries = Deliveries()
    let readers: Readers
    private(set) var told: [String] = []

    init() throws {
      let start = LogEnd(nextIndex: LogIndex(1), nextOffset: Offset(0), lastTerm: Term(0))
      views = StateViews(DerivedState(), start: start, end: start)
      let environment = SystemEnvironment(eventLoop: MultiThreadedEventLoopGroup.singleton.any(), readers: .singleton)
      readers = Readers(views: views, deliveries: deliveries, environment: environment, logger: Logger(label: "test"))
      commit(RecordBatch(clusterVersion: .topics))
      let creation = TopicChange.create(
        id: Self.id, name: try TopicName("orders"), partitions: 1, settings: TopicSettings())
      commit(.topicChange(creation, timestamp: Self.time))
    }

    func commit(_ entry: RecordBatch) {
      let end = views.end
      views.appended([
        entry.stamped(index: end.nextIndex, term: Term(1), baseOffset: end.nextOffset, appendTime: Self.time)
      ])
      _ = views.advance(committed: end.nextIndex, flushed: end.nextIndex)
      readers.logAdvanced()
      readers.topicsAdvanced(views.applyReadable())
      deliveries.run()
    }

    func commitRecord(to partition: PartitionNumber) {
      if partition == .log {
        var builder = RecordBatch.Builder()
        builder.append(ByteBuffer(string: "x"), timestamp: Self.time)
        return commit(builder.finish())
      }
      var builder = TopicBatch.Builder()
      builder.append(TopicRecord(value: ByteBuffer(string: "x"), timestamp: Self.time))
      let base = views.extent(of: partition, .readUncommitted)?.end ?? Offset(0)
      commit(RecordBatch(topics: [(partition, builder.finish())], baseOffsets: [base]))
    }

    func watch(_ name: String) {
      _ = readers.waitForChange(of: Self.orders) { self.told.append($0 == nil ? name : "\(name) gave up") }
    }

    @discardableResult
    func wait(_ name: String, for offset: UInt64, in partition: PartitionNumber, mayGiveUp: Bool = false) -> ReadWaiter
    {
      readers.wait(
        for: Offset(offset), in: partition, .readUncommitted,
        orElse: mayGiveUp ? { _ in self.told.append("\(name) gave up") } : nil
      ) { self.told.append(name) }
    }
  }

  @Test(arguments: [PartitionNumber.log, PartitionNumber(1)])
  func `Waiters are woken once, oldest first, unless they were cancelled`(partition: PartitionNumber) throws {
    let log = try Fixture()
    log.wait("later", for: 1, in: partition)
    let waiters = ["a", "b", "c", "d"].map { log.wait($0, for: 0, in: partition) }
    log.wait("other", for: 0, in: partition == .log ? Fixture.orders : .log)
    log.readers.cancel(waiters[2], in: partition)
    log.readers.cancel(waiters[2], in: partition)
    log.commitRecord(to: partition)
    #expect(log.told == ["a", "b", "d"])
    log.readers.cancel(waiters[0], in: partition)
    log.wait("at once", for: 0, in: partition)
    log.commitRecord(to: partition)
    #expect(log.told == ["a", "b", "d", "at once", "later"])
  }

  @Test func `A wait for a change ends with any change of its partition, and with no other`() throws {
    let log = try Fixture()
    func moveStarts(_ starts: [PartitionNumber: Offset]) {
      log.commit(
        .topicChange(.moveStarts(log: Offset(0), index: LogIndex(0), partitions: starts), timestamp: Fixture.time))
    }
    let changes: [(name: String, make: () -> Void)] = [
      ("record", { log.commitRecord(to: Fixture.orders) }),
      ("start", { moveStarts([Fixture.orders: Offset(1)]) }),
      ("snapshot", { log.readers.logReplaced() }),
      ("leaderless", { log.readers.sendWaitersAwayIfStalled(leaderlessSince: .now() - CatchUp.timeout, cause: nil) }),
      ("deletion", { log.commit(.topicChange(.delete(id: Fixture.id), timestamp: Fixture.time)) }),
    ]
    for (count, change) in changes.enumerated() {
      log.watch(change.name)
      log.commitRecord(to: .log)
      moveStarts([:])
      #expect(log.told.count == count)
      change.make()
      log.deliveries.run()
    }
    #expect(log.told == ["record", "start", "snapshot", "leaderless gave up", "deletion"])
  }

  @Test func `Deleting a topic wakes its waiters alone`() throws {
    let log = try Fixture()
    log.wait("log", for: 0, in: .log)
    log.wait("orders", for: 0, in: Fixture.orders)
    log.commit(.topicChange(.delete(id: Fixture.id), timestamp: Fixture.time))
    #expect(log.told == ["orders"])
  }

  @Test func `After a long time without a leader, waiters that can give up are sent away`() throws {
    let log = try Fixture()
    log.wait("orders", for: 0, in: Fixture.orders, mayGiveUp: true)
    log.wait("log", for: 0, in: .log, mayGiveUp: true)
    log.wait("stays", for: 0, in: .log)
    log.readers.sendWaitersAwayIfStalled(leaderlessSince: .now(), cause: nil)
    log.deliveries.run()
    #expect(log.told.isEmpty)
    log.readers.sendWaitersAwayIfStalled(leaderlessSince: .now() - CatchUp.timeout, cause: nil)
    log.commitRecord(to: .log)
    #expect(log.told == ["log gave up", "orders gave up", "stays"])
  }
}
