import LogFormat
package import ReplicatedState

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
  func catalogTopic(named name: String) -> CatalogTopic? {
    if name == TopicName.log.rawValue { return .log }
    return (try? TopicName(name)).flatMap(topic(named:)).map(CatalogTopic.init)
  }

  func name(ofListed id: TopicID) -> TopicName? { id == .log ? .log : topic(id)?.name }

  /// A suggestion compares the name with every topic's. It is left out if the topics times the name's bytes are more than this, which
  /// takes about 10 ms.
  private static let maximumComparedBytes = 50_000

  /// As `existingTopic(named:)`, for the event loop.
  func requestedTopic(named name: TopicName) throws(TopicRefusal) -> Topic {
    if topicsByName.count * name.rawValue.utf8.count > Self.maximumComparedBytes, name != .log,
      topic(named: name) == nil
    {
      throw .unknownName(name, nearest: nil)
    }
    return try existingTopic(named: name)
  }
}

/// For requests about all topics, or about topics by their IDs. Nothing here asks the leader.
extension Catalog {
  package var view: CatalogView { CatalogView(gate: gate, table: table ?? TopicTable()) }

  /// Returns the name of the topic with this ``CatalogTopic/listedID``, without an access check.
  package func name(of id: TopicID) -> TopicName? { view.name(of: id) }
}
