import Basics
import KafkaProtocol
import NIOCore

extension KafkaSource {
  /// A partition that the broker says nothing of is left out; one that holds a quota says nothing of any.
  package func fetch(
    _ positions: [KafkaPosition], from broker: Int32, maximumBytes: Int, maximumPartitionBytes: Int, wait: Duration
  ) async throws -> [KafkaPartition: Result<KafkaFetched, KafkaClientError>] {
    guard let address = try await routes().brokers[broker] else {
      throw KafkaClientError(
        code: .brokerNotAvailable, isTransient: true, "the Kafka cluster has no broker \(broker) at present: try again")
    }
    var request = FetchRequest()
    request.maximumWaitMilliseconds = Int32(clamping: max(wait, .zero).nanoseconds / 1_000_000)
    (request.minimumBytes, request.maximumBytes, request.readsCommitted) = (1, Int32(clamping: maximumBytes), true)
    var names: [KafkaID: String] = [:]
    for position in positions {
      // A topic may be listed several times, which keeps the order.
      if request.topics.last?.name != position.partition.topic {
        let id =
          ByteBuffer(bytes: position.topicID).peekMultipleIntegers(as: (UInt64, UInt64).self).map(KafkaID.init) ?? .none
        request.topics.append(.with { ($0.name, $0.id) = (position.partition.topic, id) })
        names[id] = position.partition.topic
      }
      request.topics[request.topics.count - 1].partitions.append(
        .with {
          ($0.index, $0.offset) = (position.partition.index, position.offset)
          $0.maximumBytes = Int32(clamping: maximumPartitionBytes)
        })
    }
    let newest = names[.none] == nil ? .max : FetchRequest.firstVersionWithTopicIDs - 1
    let limit = Int(request.maximumBytes) + BrokerConnection.maximumResponseBytes
    return try await pool.withConnection(to: address, fetches: true) { connection in
      let response = try await connection.send(request, atMost: newest, wait: wait, limit: limit)
      connection.throttle = .milliseconds(max(response.throttleMilliseconds, 0))
      try connection.check(response.error, "a fetch")
      var results: [KafkaPartition: Result<KafkaFetched, KafkaClientError>] = [:]
      for topic in response.topics {
        guard let name = topic.name.isEmpty ? names[topic.id] : topic.name else { continue }
        for part in topic.partitions {
          let partition = KafkaPartition(name, part.index)
          results[partition] =
            connection.error(part.error, "to read \(partition)", needs: .topic(name, operation: "Read")).map {
              .failure($0)
            }
            ?? .success(
              KafkaFetched(
                start: part.startOffset, stableEnd: part.lastStableOffset, end: part.highWatermark,
                aborted: (part.abortedTransactions ?? []).map { ($0.producer, $0.firstOffset) },
                batches: part.records.parts?.first ?? ByteBuffer()))
        }
      }
      return results
    }
  }
}
