import Synchronization

/// The facts about a topic that a client needs.
struct TopicLayout: Sendable, Hashable {
  /// Empty for the topic that every cluster has.
  var id = ""
  var partitions: Int

  /// The topic that every cluster has. It is never created, changed or deleted, and servers do not list it.
  static let logName = "log"
  static let log = TopicLayout(partitions: 1)
}

/// How many partitions topics have, as far as the client was told.
final class TopicCatalog: Sendable {
  private struct Entry {
    var layout: TopicLayout
    var isAsking = false
    var asked: ContinuousClock.Instant
  }

  private let entries = Mutex<[String: Entry]>([:])
  /// Begins anywhere: the clients of many processes begin alike.
  private let turn = Atomic<UInt16>(.random(in: 0 ... .max))

  /// By which single records without a key are spread.
  func nextTurn() -> Int { Int(self.turn.wrappingAdd(1, ordering: .relaxed).oldValue) }

  /// - Returns: `nil`: it is not known.
  func layout(of topic: String) -> TopicLayout? { self.entries.withLock { $0[topic]?.layout } }

  /// Whether it is time to ask again; if so, the caller is to do it.
  func isDue(_ topic: String, after interval: Duration) -> Bool {
    self.entries.withLock { entries in
      guard let entry = entries[topic], !entry.isAsking, .now - entry.asked > interval else { return false }
      entries[topic]?.isAsking = true
      return true
    }
  }

  /// - Parameter layout: `nil`: it could not be asked for; what was known still counts.
  func learn(_ topic: String, _ layout: TopicLayout?) {
    self.entries.withLock { entries in
      guard let layout = layout ?? entries[topic]?.layout else { return }
      entries[topic] = Entry(layout: layout, asked: .now)
    }
  }

  /// A server says that there is no such topic or partition: whatever was known may be wrong.
  func forget() { self.entries.withLock { $0 = [:] } }
}
