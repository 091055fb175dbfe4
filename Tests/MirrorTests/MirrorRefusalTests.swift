import KafkaClient
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Testing

@testable import Mirror

/// Tests the error that a copier reports when it cannot go on, and that it leaves the copy alone.
@Suite struct MirrorRefusalTests {
  private let world = World(seed: 1)
  private let orders = KafkaPartition("orders", 0)

  init() async {
    await world.perform { $0.topics["orders"] = World.Topic(id: 1, partitions: [SourcePartition()]) }
    await append("first")
  }

  private func append(_ value: String, by producer: Int64? = nil) async {
    await world.perform {
      $0.topics["orders"]?.partitions[0].append([("k", value)], at: 1, by: producer, compressed: false)
    }
  }

  /// One copier from start to end.
  @discardableResult
  private func copy() async throws -> MirrorStatus {
    let link = world.link()
    let copier = try await Copier(link)
    for var lane in try await TopicSync(link).layout().lanes(link) {
      for _ in 0..<5 { try await Lane.write(try await lane.read(), link) }
    }
    try await link.copyOffsets()
    return try await copier.status()
  }

  private func values() async throws -> [String?] { try await world.records(of: PartitionNumber(1)).map(\.value) }

  @Test func `A batch that is too large stalls its partition until the limit is raised`() async throws {
    let large = String(repeating: "x", count: 800)
    await append(large)
    await append("last")
    #expect(
      try await copy().problems == [
        "orders-0: the batch at offset 1 has 871 bytes, which is too large: set --max-batch-bytes of all servers to 1006 or more"
      ])
    #expect(try await values() == ["first"])
    await world.perform { $0.maximumEntryBytes = 1006 }
    #expect(try await copy().report == MirrorReport())
    #expect(try await values() == ["first", large, "last"])
  }

  @Test func `A topic that was created again is not copied on, nor are its groups' offsets`() async throws {
    try await copy()
    await world.perform { [orders] in
      $0.topics["orders"] = World.Topic(id: 2, partitions: [SourcePartition()])
      $0.offsets["billing"] = [orders: 1]
    }
    for value in ["new", "newer"] { await append(value) }
    #expect(try await copy().problems.first?.contains("created again: delete it here") == true)
    #expect(try await values() == ["first"])
    #expect(await world.view(withOffsets: true).offsets == [])
  }

  @Test func `Another cluster is refused, and so is a topic that is here already`() async throws {
    try await copy()
    await world.perform { $0.clusterID = "other" }
    let error = await #expect(throws: MirrorError.self) { try await copy() }
    #expect(error?.description.contains("name the same source") == true)
    try await world.perform {
      $0.clusterID = "kafka"
      $0.topics["own"] = World.Topic(id: 3, partitions: [SourcePartition()])
      try $0.submit(
        .topic(.create(id: TopicID(high: 9, low: 9), name: TopicName("own"), partitions: 1, settings: .init())))
    }
    let refusal =
      "a topic \"own\" exists here, and is not of this mirror: delete it, copy the source's with --rename, or leave it out of --topics"
    #expect(try await copy().problems == ["own-0: \(refusal)"])
    #expect(try await world.link().check(readBytes: .max).problems(withFreeBytes: .max) == ["own: \(refusal)"])
    #expect(
      try await world.link().check(readBytes: .max).problems(withFreeBytes: 100).last?.contains("too small") == true)
  }

  @Test func `An offset follows the source both ways, until the group commits here`() async throws {
    await append("second")
    func copied(from offset: Int64) async throws -> Int64? {
      await world.perform { [orders] in $0.offsets["billing"] = [orders: offset] }
      try await copy()
      return await world.state.groups.groups["billing"]?.offsets[PartitionNumber(1)]?.offset
    }
    #expect(try await copied(from: 2) == 2)
    #expect(try await copied(from: 0) == 0)
    try await world.submit(.group("billing", .offsets([PartitionNumber(1): CommittedOffset(offset: 1)])))
    #expect(try await copied(from: 2) == 1)
    #expect(try await world.link().groups().groups.map(\.hasMoved) == [true])
  }

  @Test func `A promotion waits for producers and transactions, and a forgotten producer is reported`() async throws {
    var promotion = Promotion(quiet: .seconds(2))
    func attempt() async throws -> String {
      try await copy()
      defer { world.clock.advance(by: 2000) }
      guard case .waiting(let reason) = try await Copier(world.link()).attempt(&promotion) else { return "promoted" }
      return reason
    }
    #expect(try await attempt().contains("have not stood still"))
    await append("open", by: 7)
    #expect(try await attempt().contains("is still being written"))
    #expect(try await attempt().contains("has an open transaction"))
    await world.perform { $0.topics["orders"]?.partitions[0].endTransaction(of: 7, commits: true) }
    #expect(try await attempt().contains("is still being written"))
    #expect(try await attempt() == "promoted")
    await append("late")
    #expect(
      try await copy().problems.first?.hasPrefix("orders-0: offsets 3 to 3 were written at the source after") == true)
    #expect(try await values() == ["first", "open"])
  }

  @Test func `Settings are copied as they are in force, without those of the source's brokers`() {
    let settings = [
      KafkaSetting("retention.ms", "604800000", isOverride: false), KafkaSetting("segment.ms", "5", isOverride: false),
      KafkaSetting("segment.bytes", "99999", isOverride: true),
      KafkaSetting("remote.storage.enable", "true", isOverride: true),
      KafkaSetting("redpanda.remote.read", "true", isOverride: true),
      KafkaSetting("max.message.bytes", "9000", isOverride: true),
    ]
    let source = MirrorSource(mirror: "old", address: "", cluster: "", topic: TopicID(high: 0, low: 0))
    let topic = TopicDeclaration(name: "orders", partitions: 1, settings: settings, source: source)
    #expect(topic.settings == ["retention.ms": "604800000", "segment.bytes": "99999", "max.message.bytes": "9000"])
    #expect(topic.omitted == ["redpanda.remote.read", "remote.storage.enable"])
    #expect(MirrorLink.notes(on: topic, maximumBatchBytes: 1000).count == 2)
  }

  @Test func `A gap beyond 31 bits takes several empty batches, and damage or an old format is named`() {
    func translate(_ bytes: ByteBuffer) -> FetchTranslation {
      let fetched = KafkaFetched(start: 0, stableEnd: .max, end: .max, aborted: [], batches: bytes)
      return FetchTranslation(fetched, from: Offset(0), budget: 1000, maximumBatchBytes: 1000)
    }
    let first: Int64 = 5_000_000_000
    var bytes = SourceBatch(offsets: first..<first + 1, records: [Record(offset: first, key: "k", value: "v", time: 1)])
      .bytes
    #expect(translate(bytes).batches.map(\.count) == [0, 0, 0, 1])
    #expect(translate(bytes).batches.last?.buffer == bytes)
    bytes.setInteger(UInt8(9), at: bytes.writerIndex - 2)
    #expect(translate(bytes).batches.isEmpty && translate(bytes).problem?.contains("kafka-dump-log") == true)
    bytes.setInteger(UInt8(1), at: 16)
    #expect(translate(bytes).problem?.contains("has format 1") == true)
  }
}
