package import LogFormat

/// The queues, which Kafka calls share groups, and the settings of groups of any type.
package struct QueueTable: Hashable, Sendable {
  /// Every entry with acknowledgements repeats the name.
  package static let maximumNameBytes = 255
  /// Retention reads this one of the clients' settings, to know which topics have dead letters.
  static let deadLetterTopicSetting = "errors.deadletterqueue.topic.name"
  /// The gaps in all ``KeptOffsets`` together, which then take 2 MiB. They are charged to no team, because dead letters
  /// must not stop a queue.
  package static let maximumKeptGaps = 1 << 17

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
  package internal(set) var keptGapCount = 0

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
        if group.partitions[number] == nil { put(QueueProgress(start: start), at: number, in: &group) }
        update(number, of: &group) { $0.restart(at: start, isCopied: isCopied) }
      }
    case .advance(let number, let steps):
      update(number, of: &group) { progress in
        for step in steps { progress.apply(step, at: time) }
        progress.kept?.remove(before: topics.partition(number)?.startOffset ?? Offset(0))
      }
    case .track(let tracked):
      for (number, kept) in tracked { update(number, of: &group) { $0.kept = $0.kept ?? kept } }
    case .mark(let number, let mark, let offsets): update(number, of: &group) { $0.mark(offsets, as: mark) }
    }
    guard group.isQueue || !group.settings.isEmpty else { return }
    byteCount += group.headerBytes(name)
    groups[name] = group
    if keptGapCount > Self.maximumKeptGaps { fillKeptGaps() }
  }

  /// Frees a quarter of the gaps. The largest sets give them up, so one queue's failures leave other queues exact.
  private mutating func fillKeptGaps() {
    let counts = groups.flatMap { $0.value.partitions.values.compactMap(\.kept) }
      .flatMap { [$0.skipped.gapCount, $0.lettered.gapCount] }.filter { $0 > 0 }
    var share = counts.max() ?? 0
    while counts.reduce(0, { $0 + min($1, share) }) > Self.maximumKeptGaps / 4 * 3 { share = share * 7 / 8 }
    for (name, var group) in groups {
      let large = group.partitions.filter { $0.value.kept?.gapCount ?? 0 > share }.keys
      for number in large {
        update(number, of: &group) { progress in
          progress.kept?.skipped.fillGaps(leaving: share)
          progress.kept?.lettered.fillGaps(leaving: share)
        }
      }
      if !large.isEmpty { groups[name] = group }
    }
  }

  private mutating func update(_ number: PartitionNumber, of group: inout Group, _ body: (inout QueueProgress) -> Void)
  {
    guard var progress = take(number, from: &group) else { return }
    body(&progress)
    put(progress, at: number, in: &group)
  }

  private mutating func take(_ number: PartitionNumber, from group: inout Group) -> QueueProgress? {
    let progress = group.partitions.removeValue(forKey: number)
    byteCount -= progress?.byteCount ?? 0
    keptGapCount -= progress?.kept?.gapCount ?? 0
    return progress
  }

  private mutating func put(_ progress: QueueProgress, at number: PartitionNumber, in group: inout Group) {
    byteCount += progress.byteCount
    keptGapCount += progress.kept?.gapCount ?? 0
    group.partitions[number] = progress
  }

  private mutating func forget(_ partitions: [PartitionNumber], of group: inout Group) {
    for number in partitions { _ = take(number, from: &group) }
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
    /// Gives partitions their first ``KeptOffsets``, which all later changes maintain. It needs cluster version 6.
    case track([PartitionNumber: KeptOffsets])
    case mark(PartitionNumber, QueueMark, OffsetSet)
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
