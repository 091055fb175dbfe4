import LogFormat
import ReplicaInterface
package import ReplicatedState

extension TopicTable {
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
  package var view: CatalogView {
    CatalogView(gate: gate, table: table ?? TopicTable(), isLogUsed: logPartition.highWatermark != Offset(0))
  }

  /// Returns the name of the topic with this ``CatalogTopic/listedID``, without an access check.
  package func name(of id: TopicID) -> TopicName? { view.name(of: id) }
}
