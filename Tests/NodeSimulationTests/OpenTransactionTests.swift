import Broker
import CommitLog
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore
import Testing

@testable import NodeSimulation

@Suite struct OpenTransactionTests {
  @Test("an open transaction stays hidden when the start of its partition moves past it during a read")
  func startPassesOpenTransaction() throws {
    try RetentionLab(nodes: 1).use { lab in
      let partition = try writeRecordAndOpenTransaction(in: lab)
      let server = try #require(try lab.leader().server)
      let process = server.process
      let reader = process.loop.enter { server.broker.catalog.partition(partition, .readCommitted) }
      func stableEnd() -> Offset? { process.loop.enter { reader.extent?.end } }
      #expect(stableEnd() == Offset(1))

      // Only these two reads are slow, so the next write overtakes them.
      var offsets: [Isolation: [Offset]] = [:]
      process.diskMicroseconds = 50_000...50_000
      for isolation in [Isolation.readCommitted, .readUncommitted] {
        process.loop.enter {
          let read = server.broker.catalog.partition(partition, isolation).read(from: Offset(0), maximumBytes: 4096)
          read.assumeIsolated().whenSuccess { offsets[isolation] = $0.compactMap(\.batchOfTopic?.baseOffset) }
        }
      }
      process.diskMicroseconds = lab.cluster.settings.diskMicroseconds
      try lab.submit(.topic(.moveStarts(log: Offset(0), index: LogIndex(0), partitions: [partition: Offset(2)])))
      #expect(stableEnd() == Offset(2))
      #expect(offsets.isEmpty)

      try lab.run { offsets.count == 2 }
      #expect(offsets[.readUncommitted] == [Offset(0), Offset(1)])
      #expect(offsets[.readCommitted]?.contains(Offset(1)) == false)
    }
  }

  /// Returns a partition with a plain record at offset 0, and one of an open transaction at offset 1.
  private func writeRecordAndOpenTransaction(in lab: RetentionLab) throws -> PartitionNumber {
    let id = TopicID(high: 1, low: 1)
    try lab.submit(.topic(.create(id: id, name: TopicName("orders"), partitions: 1, settings: TopicSettings())))
    let partition = try #require(lab.state?.topics.topic(id)?.partitions.first)
    try lab.submit(.transaction("billing", .start(current: nil, timeoutMilliseconds: 60_000, unusedID: 1)))
    let producer = try #require(lab.state?.transactions.sessions["billing"]?.producer)
    try lab.submit(.transaction("billing", .add(producer, [partition])))

    let record = TopicRecord(value: ByteBuffer(string: "order"), timestamp: Timestamp(milliseconds: 1))
    var builder = TopicBatch.Builder(producer: TopicProducer(id: producer.id, epoch: producer.epoch, sequence: 0))
    builder.append(record)
    let writes = [
      TopicWrite(partition: partition, records: [record]),
      TopicWrite(partition: partition, batch: builder.finish().transactional, transactionalID: "billing"),
    ]
    for write in writes { _ = try lab.ask { $0.produce([write], trace: nil, completion: $1) }.get() }
    return partition
  }
}
