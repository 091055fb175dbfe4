import LogFormat

/// A topic as requests name it, `log` included.
package struct CatalogTopic: Sendable {
  package var name: TopicName
  /// nil for `log`, which is older than IDs.
  package var id: TopicID?
  package var partitions: Topic.Partitions
  package var settings: TopicSettings

  package static let log = CatalogTopic(name: .log, id: nil, partitions: .log, settings: TopicSettings())
}

extension CatalogTopic {
  package init(_ topic: Topic) {
    self.init(name: topic.name, id: topic.id, partitions: topic.partitions, settings: topic.settings)
  }
}

extension TopicID {
  /// Topic `log` is older than IDs, and to Kafka's clients zero would mean that it has none. It is never created again, so one ID serves
  /// all clusters: "proglog topic log" in ASCII, without the first space.
  fileprivate static let log = TopicID(high: 0x7072_6F67_6C6F_6774, low: 0x6F70_6963_206C_6F67)
}

extension CatalogTopic {
  /// For clients that expect every topic to have an ID.
  package var listedID: TopicID { id ?? .log }
}

extension TopicTable {
  /// With `log`.
  package func catalogTopic(named name: String) -> CatalogTopic? {
    if name == TopicName.log.rawValue { return .log }
    return (try? TopicName(name)).flatMap(topic(named:)).map(CatalogTopic.init)
  }

  package func name(ofListed id: TopicID) -> TopicName? { id == .log ? .log : topic(id)?.name }
}
