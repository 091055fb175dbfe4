package import LogFormat
package import ReplicatedState

/// The topics of one moment, for requests that take more than one turn of the event loop. From any thread.
package struct CatalogView: Sendable {
  package let gate: Gate
  /// Empty until this node knows the topics.
  package let table: TopicTable
  /// Whether topic `log` has ever had a record.
  let isLogUsed: Bool

  /// `log` first, then the others by name.
  package var allTopics: some Collection<CatalogTopic> {
    (0...table.topicsByName.count).lazy.map { [named = table.topicsByName] position in
      position == 0 ? .log : CatalogTopic(named[named.index(named.startIndex, offsetBy: position - 1)])
    }
  }

  /// Whether Kafka's clients are told that the topic is internal. Their subscriptions by pattern then skip `log` in a
  /// cluster whose users know nothing of it. It stays in the list, because kafka-go writes only to topics that are listed.
  package func isInternal(_ topic: CatalogTopic) -> Bool { !isLogUsed && topic.name == .log }

  /// Without a check of access.
  package func lookUp(_ name: String) -> CatalogTopic? { table.catalogTopic(named: name) }

  /// Returns the name of the topic with this ``CatalogTopic/listedID``, without an access check.
  package func name(of id: TopicID) -> TopicName? { table.name(ofListed: id) }

  /// Those of ``allTopics`` that the caller may see.
  package func topics(shownTo caller: Caller) -> [CatalogTopic] {
    allTopics.filter { gate.allows(.seeTopic, on: $0.name.rawValue, to: caller) }
  }

  /// The partitions that exist and that the caller may see or list, by topic, in order.
  ///
  /// - Parameter wanted: nil: all.
  package func partitions(
    _ wanted: [(topic: String, index: Int)]?, shownTo caller: Caller
  ) -> [(topic: TopicName, partitions: [(index: Int, number: PartitionNumber)])] {
    let numbers =
      wanted?.compactMap { table.number(of: $0.index, in: $0.topic) } ?? table.partitions.map(\.number) + [.log]
    let showsAll = gate.allows(.monitorCluster, to: caller)
    return table.names(of: Set(numbers)).filter {
      showsAll || gate.allows(.seeTopic, on: $0.topic.rawValue, to: caller)
    }
  }

  /// Returns the topic names and indices of those partitions that exist and that the caller may see, in order.
  func names(of numbers: some Sequence<PartitionNumber>, shownTo caller: Caller) -> [(topic: TopicName, indices: [Int])]
  {
    table.names(of: numbers).filter { gate.allows(.seeTopic, on: $0.topic.rawValue, to: caller) }
      .map { ($0.topic, $0.partitions.map(\.index)) }
  }

  /// Why there is no such partition.
  func absence(of index: Int, in topic: String) -> BrokerError {
    let name: TopicName
    do throws(TopicNameError) { name = try TopicName(topic) } catch { return .invalidName(error) }
    return lookUp(topic).map { .unknownPartition(index, topic: name, count: $0.partitions.count) }
      ?? .topic(.unknownName(name, nearest: nil))
  }
}
