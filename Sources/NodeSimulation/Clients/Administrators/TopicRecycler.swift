import CommitLog
import KafkaProtocol

/// Creates a topic, writes to it, reads it, and deletes it while writes are under way; then it creates it again.
final class TopicRecycler {
  private static let partition = PartitionKey(topic: "scratch", index: 0)

  private let context: ClientContext
  private let client: KafkaClient
  /// On another connection, so that its writes do not wait for the deletion.
  private let writer: KafkaClient
  private var deletedIDs: Set<KafkaID> = []
  private var recordCount = 0
  /// Records that were read. Each is sent once, so no later topic can have it.
  private var readRecords: Set<Int> = []

  init(_ context: ClientContext) {
    self.context = context
    (client, writer) = (KafkaClient("recycler", context), KafkaClient("recycler", context))
  }

  func start() {
    guard !context.isFinishing else {
      writer.close()
      return client.close()
    }
    client.create(Self.partition.topic) { [self] in
      client.describeExisting(Self.partition.topic) { [self] topic in
        context.reporter.require(!deletedIDs.contains(topic.id), "deleted topics stay deleted", "\(topic.id) is back")
        if !deletedIDs.isEmpty { context.world.cover("a deleted topic is created again") }
        write { self.verify(topic.id, acknowledged: $0) }
      }
    }
  }

  private func write(_ completion: @escaping ((id: Int, offset: Int64)?) -> Void) {
    recordCount += 1
    let id = recordCount
    writer.send(ProduceRequest([TopicRecord(id: id)], to: Self.partition), to: .leader) { response in
      completion(response?.result.flatMap { $0.error == .none ? (id, $0.baseOffset) : nil })
    }
  }

  private func verify(_ topic: KafkaID, acknowledged: (id: Int, offset: Int64)?) {
    let anyNode = { [context] in context.pick(context.world.bootstrapServers) }
    client.scan([Self.partition], at: anyNode) { [self] scans in
      var found: [Int: Int64] = [:]
      for case (let offset, .record(let record, _)) in scans.flatMap(\.reads).flatMap(\.entries) {
        let id = record.id ?? -1
        context.reporter.require(
          readRecords.insert(id).inserted, "deleted topics stay deleted",
          "\(Self.partition) has record \(id) of its predecessor at offset \(offset)")
        found[id] = offset
      }
      if let (id, offset) = acknowledged {
        context.reporter.require(
          found[id] == offset, "no record is lost", "\(Self.partition) lacks record \(id) at offset \(offset)")
      }
      context.pause { self.delete(topic) }
    }
  }

  private func delete(_ topic: KafkaID) {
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
        context.world.schedule(in: context.milliseconds(0...20)) { self.write { _ in finishOne() } }
      }
    }
  }
}
