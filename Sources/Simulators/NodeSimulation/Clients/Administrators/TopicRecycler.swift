import KafkaProtocol
import LogFormat
import ReplicatedState

/// Creates a topic, writes to it, reads it, and deletes it while writes are under way; then it creates it again.
final class TopicRecycler {
  private typealias Acknowledgement = (id: Int, offset: Int64)

  private static let partition = PartitionKey(topic: "scratch", index: 0)

  private let context: ClientContext
  private let client: KafkaClient
  /// On another connection, so that its writes do not wait for the deletion.
  private let writer: KafkaClient
  private var deletedIDs: Set<KafkaID> = []
  private var recordCount = 0
  /// Records that were read. Each is sent once, so no later topic can have it.
  private var readRecords: Set<Int> = []
  /// Acknowledged records that the next read has to find.
  private var expected: [Acknowledgement] = []

  init(_ context: ClientContext) {
    self.context = context
    (client, writer) = (KafkaClient("recycler", context), KafkaClient("recycler", context))
  }

  func start() {
    guard !context.isFinishing || !expected.isEmpty else {
      writer.close()
      return client.close()
    }
    client.create(Self.partition.topic) { [self] in
      client.describeExisting(Self.partition.topic) { [self] topic in
        context.reporter.require(!deletedIDs.contains(topic.id), "deleted topics stay deleted", "\(topic.id) is back")
        if !deletedIDs.isEmpty { context.world.cover("a deleted topic is created again") }
        write { [self] acknowledgement in
          if let acknowledgement { expected.append(acknowledgement) }
          verify(topic.id)
        }
      }
    }
  }

  private func write(_ completion: @escaping (Acknowledgement?) -> Void) {
    recordCount += 1
    let id = recordCount
    writer.send(ProduceRequest([TopicRecord(id: id)], to: Self.partition), to: .leader) { response in
      completion(response?.result.flatMap { $0.error == .none ? (id, $0.baseOffset) : nil })
    }
  }

  private func verify(_ topic: KafkaID) {
    client.scan([Self.partition], at: client.anyNode) { [self] scans in
      var found: [Int: Int64] = [:]
      for case (let offset, .record(let record, _)) in scans.flatMap(\.reads).flatMap(\.entries) {
        let id = record.id ?? -1
        context.reporter.require(
          readRecords.insert(id).inserted, "deleted topics stay deleted",
          "\(Self.partition) has record \(id) of its predecessor at offset \(offset)")
        found[id] = offset
      }
      for (id, offset) in expected {
        context.reporter.require(
          found[id] == offset, "no record is lost", "\(Self.partition) lacks record \(id) at offset \(offset)")
      }
      expected = []
      context.pause { self.delete(topic, end: scans[0].offsets.upperBound) }
    }
  }

  private func delete(_ topic: KafkaID, end: Int64) {
    var remaining = 4
    func finishOne() {
      remaining -= 1
      if remaining == 0 { context.pause(then: start) }
    }
    writer.withLeader { [self] leader in
      client.delete(topic, at: .node(leader)) { [self] in
        deletedIDs.insert(topic)
        finishOne()
      }
      for _ in 1..<remaining {
        context.world.schedule(in: context.milliseconds(0...20)) { [self] in
          write { [self] acknowledgement in
            // The old topic cannot have taken it there, so a late CreateTopics must have made the next one already.
            if let acknowledgement, acknowledgement.offset < end { expected.append(acknowledgement) }
            if acknowledgement == nil { context.world.cover("a write meets the deletion of its topic") }
            finishOne()
          }
        }
      }
    }
  }
}
