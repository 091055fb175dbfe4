import KafkaProtocol

/// The requests that go to the leaders of partitions.
extension KafkaSource {
  private typealias Results<Value> = [KafkaPartition: Result<Value, KafkaClientError>]

  package func offsets(
    _ bound: KafkaBound, of partitions: [KafkaPartition]
  ) async throws -> [KafkaPartition: Result<Int64, KafkaClientError>] {
    let time = bound == .start ? ListOffsetsRequest.earliest : ListOffsetsRequest.latest
    return try await askLeaders(of: partitions) { connection, partitions in
      var request = ListOffsetsRequest()
      request.readsCommitted = bound == .stableEnd
      request.topics = Self.byTopic(partitions) { partition in .with { ($0.index, $0.time) = (partition.index, time) } }
      let response = try await connection.send(request)
      return Self.results(response.topics, "the offsets", connection) {
        ($0.index, $0.error == .none && $0.offset < 0 ? .offsetNotAvailable : $0.error, $0.offset)
      }
    }
  }

  /// Epoch and end are -1 where the leader knows no such epoch.
  package func epochEnds(
    _ epochs: [KafkaPartition: Int32]
  ) async throws -> [KafkaPartition: Result<(epoch: Int32, end: Int64), KafkaClientError>] {
    try await askLeaders(of: Array(epochs.keys)) { connection, partitions in
      var request = OffsetForLeaderEpochRequest()
      request.topics = Self.byTopic(partitions) { partition in
        .with { ($0.index, $0.leaderEpoch) = (partition.index, epochs[partition] ?? -1) }
      }
      let response = try await connection.send(request)
      return Self.results(response.topics, "the epochs", connection) {
        ($0.index, $0.error, (epoch: $0.leaderEpoch, end: $0.endOffset))
      }
    }
  }

  package func sizes(of partitions: [KafkaPartition]) async throws -> [KafkaPartition: Int64] {
    let results: Results<Int64> = try await askLeaders(of: partitions) { connection, partitions in
      guard (try? connection.version(of: .describeLogDirs)) != nil else { return [:] }
      let request = DescribeLogDirsRequest.with { $0.topics = Self.byTopic(partitions) { Number($0.index) } }
      var sizes: [KafkaPartition: Int64] = [:]
      for topic in try await connection.send(request).directories.flatMap(\.topics) {
        // One that is moving between disks is listed twice, and the copy is the smaller.
        for part in topic.partitions {
          let partition = KafkaPartition(topic.name, part.index)
          sizes[partition] = max(part.bytes, sizes[partition] ?? 0)
        }
      }
      return sizes.mapValues { .success($0) }
    }
    return results.compactMapValues { try? $0.get() }
  }

  private func askLeaders<Value: Sendable>(
    of partitions: [KafkaPartition],
    _ body: @escaping @Sendable (inout BrokerConnection, [KafkaPartition]) async throws -> Results<Value>
  ) async throws -> Results<Value> {
    let routes = try await routes()
    var (shares, leaderless) = ([BrokerAddress: [KafkaPartition]](), Results<Value>())
    for partition in Set(partitions) {
      guard let leaders = routes.leaders[partition.topic], leaders.indices.contains(Int(partition.index)) else {
        leaderless[partition] = .failure(
          KafkaClientError(
            code: .unknownTopicOrPartition, isTransient: true,
            "the Kafka cluster does not list \(partition): check that it exists, and that this user may describe it"))
        continue
      }
      if let leader = leaders[Int(partition.index)].flatMap({ routes.brokers[$0] }) {
        shares[leader, default: []].append(partition)
      } else {
        leaderless[partition] = .failure(
          KafkaClientError(
            code: .leaderNotAvailable, isTransient: true, "\(partition) has no leader in Kafka: try again"))
      }
    }
    return try await ask(shares, body).merging(leaderless) { $1 }
  }

  private static func byTopic<Element>(
    _ partitions: [KafkaPartition], _ element: (KafkaPartition) -> Element
  ) -> [TopicPartitions<Element>] {
    Dictionary(grouping: partitions, by: \.topic).map { TopicPartitions(name: $0, partitions: $1.map(element)) }
  }

  private static func results<Element, Value>(
    _ topics: [TopicPartitions<Element>], _ subject: String, _ connection: BrokerConnection,
    _ read: (Element) -> (index: Int32, error: KafkaErrorCode, value: Value)
  ) -> Results<Value> {
    var results = Results<Value>()
    for topic in topics {
      for (index, code, value) in topic.partitions.map(read) {
        let partition = KafkaPartition(topic.name, index)
        let error = connection.error(
          code, "\(subject) of \(partition)", needs: .topic(topic.name, operation: "Describe"))
        results[partition] = error.map { .failure($0) } ?? .success(value)
      }
    }
    return results
  }
}
