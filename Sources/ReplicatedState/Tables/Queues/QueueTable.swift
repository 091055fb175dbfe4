package import LogFormat

/// The queues, which Kafka calls share groups, and the settings of groups of any type.
package struct QueueTable: Hashable, Sendable {
  /// Every entry with acknowledgements repeats the name.
  package static let maximumNameBytes = 255
  /// Retention reads this one of the clients' settings, to know which topics have dead letters.
  static let deadLetterTopicSetting = "errors.deadletterqueue.topic.name"

  package struct Group: Hashable, Sendable {
    /// False for a name that only has settings, such as that of a consumer group.
    package internal(set) var isQueue = false
    /// The user who first named the group, whose share of the table it uses. Empty without a login.
    package internal(set) var user = ""
    /// The settings that were set, under Kafka's names.
    package internal(set) var settings: [String: String] = [:]
    package internal(set) var partitions: [PartitionNumber: QueueProgress] = [:]
  }

  package internal(set) var groups = PagedDictionary<ExactText, Group>()
  /// The encoded size of the groups.
  package internal(set) var byteCount = 0

  package init() {}

  package subscript(name: String) -> Group? { groups[ExactText(name)] }

  /// The names of the clients' groups, in no order.
  package var names: [ExactText] { groups.keys.filter { $0.text != ClockHistory.groupName } }

  /// Returns the reason why the table cannot hold a group of this name, if any.
  package static func problem(ofName name: String) -> String? {
    guard name != ClockHistory.groupName else { return "the name \(name) is reserved for the servers" }
    return ExactText(name).problem(as: "the group's name", maximumBytes: maximumNameBytes)
  }

  /// The leader keeps the table far below its largest size, because it counts a whole range for each record that it delivers.
  mutating func apply(_ change: QueueChange, at time: Timestamp, topics: TopicTable) {
    let name = ExactText(change.group)
    // Taken out of the dictionary, because a change in there would copy the partitions.
    let known = groups.removeValue(forKey: name)
    byteCount -= known?.headerBytes(name) ?? 0
    var group = (consume known) ?? Group()
    switch change.operation {
    case .declare(let user):
      if !group.isQueue { (group.isQueue, group.user) = (true, user) }
    case .configure(let user, let settings):
      if !group.isQueue, group.settings.isEmpty { group.user = user }
      group.settings = settings
    case .delete:
      forget(Array(group.partitions.keys), of: &group)
      group.isQueue = false
    case .forget(let partitions): forget(partitions, of: &group)
    case .start(let starts, let isCopied):
      for (number, start) in starts where group.isQueue && topics.contains(number) {
        var progress = QueueProgress(start: start)
        (progress.totals, progress.isCopied) = (group.partitions[number]?.totals ?? progress.totals, isCopied)
        byteCount += progress.byteCount - (group.partitions.updateValue(progress, forKey: number)?.byteCount ?? 0)
      }
    case .advance(let number, let steps):
      guard var progress = group.partitions.removeValue(forKey: number) else { break }
      byteCount -= progress.byteCount
      for step in steps { progress.apply(step, at: time) }
      byteCount += progress.byteCount
      group.partitions[number] = progress
    }
    guard group.isQueue || !group.settings.isEmpty else { return }
    byteCount += group.headerBytes(name)
    groups[name] = group
  }

  private mutating func forget(_ partitions: [PartitionNumber], of group: inout Group) {
    for number in partitions { byteCount -= group.partitions.removeValue(forKey: number)?.byteCount ?? 0 }
  }

  package mutating func removeDeleted(from topics: TopicTable) {
    for (name, var group) in groups {
      let deleted = group.partitions.keys.filter { !topics.contains($0) }
      guard !deleted.isEmpty else { continue }
      forget(deleted, of: &group)
      groups[name] = group
    }
  }
}

/// A change to one group of the ``QueueTable``.
package struct QueueChange: Hashable, Sendable {
  package enum Operation: Hashable, Sendable {
    /// Makes the group a queue, unless it is one.
    case declare(user: String)
    /// Replaces all settings.
    case configure(user: String, settings: [String: String])
    /// Deletes the queue. Its settings stay, as in Kafka.
    case delete
    case forget([PartitionNumber])
    /// Begins anew at these offsets. The totals stay.
    case start([PartitionNumber: Offset], isCopied: Bool)
    case advance(PartitionNumber, [QueueStep])
  }

  package var group: String
  package var operation: Operation

  package init(_ group: String, _ operation: Operation) { (self.group, self.operation) = (group, operation) }
}

/// The payload of an entry of the ``QueueTable``.
package struct QueueChanges: Hashable, Sendable {
  package var changes: [QueueChange]

  package init(_ changes: [QueueChange]) { self.changes = changes }
}
