import Broker
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore

/// The users' operations on topics and records.
extension RetentionRun {
  static let topicNames = ["a", "b", "c"]
  private static let maximumPartitions = 3

  func produce() throws {
    let topics = Self.topicNames.compactMap(model.topic)
    guard let topic = dice.pick(topics), !(likes("log") && dice.chance(perMille: 300)) else {
      return try produceToLog()
    }
    try produce(to: topic)
  }

  func produce(to topic: Int) throws {
    let name = model.contents.topics[topic].name
    let partition: Int = dice.below(model.contents.topics[topic].partitions.count)
    let contents = (0..<dice.within(1...4)).map { _ in anyContent() }
    // Ages count from the append, whatever timestamp the producer gives.
    let error = likes("odd timestamps") ? otherError(than: .zero) : .zero
    let time = Self.timestamp(at: model.time.now.trueTime + error)
    let part = ConditionalAppend.Part(
      PartitionName(topic: name, index: partition), records: contents.map { $0.record(at: time) })
    let end = model.contents.topics[topic].partitions[partition].count
    let offsets: [Offset]? = try request(
      "produces \(contents.map(\.summary)) at \(name)/\(partition)@\(end)", by: anyUser()
    ) {
      $0.conditionalAppender.append(ConditionalAppend(parts: [part]), by: $1, completion: $2)
    }
    for content in contents where offsets != nil {
      let place = model.append(content, to: topic, partition: partition)
      model[place].hasOddTimestamp = error != .zero
    }
  }

  func produceToLog() throws {
    let value = ByteBuffer(string: anyValue())
    let replica = try site.leader().replica
    let isStored = try succeeds("produces to log", by: .admin) { _, _, done in
      replica.produce(value, trace: nil) { done($0.map { _ in }.mapError { .notWritten($0) }) }
    }
    if isStored { model.append(RecordContent(value: String(buffer: value)), to: RetentionModel.logTopic, partition: 0) }
  }

  private func anyValue() -> String { "<\(nextSerial())>" + String(repeating: ".", count: pick([10, 200, 600])) }

  private func anyContent() -> RecordContent {
    var content = RecordContent(key: "k\(dice.within(1...5))", value: anyValue())
    if likes("tombstones"), dice.chance(perMille: 300) { content.value = nil }
    if likes("proglog.delivery.time.header") {
      let delay: Duration = pick([.zero, .zero, .zero, .hours(1), .days(3), .days(365)])
      content.deliverAt = .seconds(model.time.now.trueTime.components.seconds) + delay
    }
    return content
  }

  func createTopic() throws {
    try createTopic(
      pick(Self.topicNames), partitions: pick([1, 1, 2]), settings(RetentionChoices.topicSettings), by: anyUser())
  }

  func createTopic(_ name: String, partitions: Int, _ written: [String: String], by user: RetentionUser) throws {
    guard model.topic(named: name) == nil else { return }
    let id = TopicID(high: 1, low: UInt64(nextSerial()))
    let isCreated = try succeeds("creates topic \(name) with \(Self.text(of: written))", by: user) {
      broker, caller, done in
      try broker.topicAdmin.permitCreating(name, to: caller)
      let settings = try TopicSettings().applying(written)
      broker.topicAdmin.perform(
        .create(try TopicName(name), id: id, partitions: partitions, settings: settings), for: caller, completion: done)
    }
    guard isCreated else { return }
    topicIDs[model.contents.topics.count] = id
    model.createTopic(name, partitions: partitions, settings: written)
  }

  func configure(topic: Int, _ edits: [String: String?], by user: RetentionUser) throws {
    let isChanged = try change(topic, "sets \(Self.text(of: edits)) on", .changeTopicSettings, by: user) {
      .configure($0, try $0.settings.applying(edits))
    }
    if isChanged { model.configure(topic: topic, edits) }
  }

  func addPartition(to topic: Int) throws {
    let count = model.contents.topics[topic].partitions.count + 1
    guard count <= Self.maximumPartitions,
      try change(topic, "adds a partition to", .addPartitions, by: anyUser(), { .grow($0, to: count) })
    else { return }
    model.contents.topics[topic].partitions.append([])
  }

  func deleteTopic(_ topic: Int) throws {
    if try change(topic, "deletes", .deleteTopic, by: anyUser(), { .delete($0) }) {
      model.setState(of: topic, to: .deleted)
    }
  }

  private func change(
    _ topic: Int, _ verb: String, _ right: Right, by user: RetentionUser, _ operation: (Topic) throws -> TopicOperation
  ) throws -> Bool {
    let name = model.contents.topics[topic].name
    return try succeeds("\(verb) topic \(name)", by: user) { broker, caller, done in
      try broker.gate.permit(right, on: name, to: caller)
      let found = try broker.topicAdmin.topic(named: TopicName(name), for: caller)
      broker.topicAdmin.perform(try operation(found), for: caller, completion: done)
    }
  }

  func trim(_ topic: Int) throws {
    let places = model.places(in: topic)
    guard var end = dice.pick(Array(places.prefix(pick([3, places.count])))) else { return }
    end.offset += 1
    let name = model.contents.topics[topic].name
    let isTrimmed = try succeeds("trims before \(model.name(of: end))", by: anyUser()) { broker, caller, done in
      let partition = try broker.catalog.partition(end.partition, of: name, to: .deleteRecords, for: caller)
      guard broker.topicAdmin.deletableExtent(of: partition) != nil else {
        throw BrokerError.invalid("it is compacted")
      }
      broker.topicAdmin.deleteRecords(
        before: [partition.number: Offset(UInt64(end.offset))], for: caller, completion: done)
    }
    if isTrimmed { model.trim(before: end) }
  }

  func undeleteTopic(_ topic: Int) throws {
    let name = try TopicName(model.contents.topics[topic].name)
    let isBack = try succeeds("undeletes topic \(name)", by: anyUser()) {
      $0.topicAdmin.undelete(name, id: topicIDs[topic], as: name, for: $1, completion: $2)
    }
    if isBack { model.setState(of: topic, to: .live) }
  }

  func purgeTopic(_ topic: Int) throws {
    guard let id = topicIDs[topic] else { return }
    let name = try TopicName(model.contents.topics[topic].name)
    let isPurged = try succeeds("purges topic \(name)", by: anyUser()) { broker, caller, done in
      try broker.gate.permit(.deleteTopic, on: name.rawValue, to: caller)
      broker.topicAdmin.purge(name, id: id, for: caller, completion: done)
    }
    if isPurged { model.setState(of: topic, to: .purged) }
  }
}

extension TopicSettings {
  fileprivate func applying(_ edits: [String: String?]) throws -> TopicSettings {
    try edits.sorted { $0.key < $1.key }.reduce(into: self) { try TopicConfigs.keep($1.key, as: $1.value, in: &$0) }
  }
}
