import KafkaProtocol

/// A topic as a Fetch names it: by its name or by its ID, never by both. An ID is resolved anew by each request, so one that is unknown
/// can be answered and forgotten, and is never taken for a later topic of the same name (KAFKA-13111).
struct FetchedTopic: Hashable {
  let name: String
  let id: KafkaID

  /// Hashing the half that is not used would take as long again, several times for each partition of each request.
  func hash(into hasher: inout Hasher) { if id == .none { hasher.combine(name) } else { hasher.combine(id) } }

  init<Element>(_ topic: FetchRequest.Partitions<Element>) {
    name = topic.id == .none ? topic.name : ""
    id = topic.id
  }
}

/// The partitions of one fetch session (KIP-227), and what its client knows of them. It is a value: the shell reads and watches.
///
/// A partition is *quiet* while its client has all its records and knows its offsets. It then has a `Watch`, and costs a request nothing.
/// All others are *active*. Only an answer makes a partition quiet, so one that is cut short or never made loses nothing.
struct FetchSessionState<Watch> {
  struct Key: Hashable {
    var topic: FetchedTopic
    var index: Int32
  }

  private struct Offsets: Equatable {
    var start: Int64
    var stableEnd: Int64
    var end: Int64
  }

  private struct Entry {
    var wanted: FetchRequest.Partition
    /// Partitions are served in ascending order of this.
    var turn: Int
    let byteCount: Int
    /// The offsets in the last answer; nil if there was none, or it had an error.
    var reported: Offsets?
    var watch: Watch?
    /// The number of the last request that found it active.
    var listedIn = 0
  }

  /// The size that a session counts as without its partitions. It bounds the number of sessions.
  static var baseBytes: Int { 2048 }
  /// An estimate of an entry in a table that is half full, with its waiter in the log.
  static var partitionBytes: Int { 640 }

  private let usesTopicIDs: Bool
  /// The epoch that the next request has to have.
  private(set) var epoch = FetchRequest.openingEpoch
  private(set) var byteCount = baseBytes
  /// The number of partitions of each topic.
  private(set) var topics: [FetchedTopic: Int] = [:]
  private var entries: [Key: Entry] = [:]
  /// The active partitions that the present request has taken, and those that it has not. Both may have stale keys until the next begins.
  /// They are no sets, which take as long to go through as when they were largest.
  private var taken: [Key] = []
  private var untaken: [Key] = []
  private var lastTurn = 0
  private var requestCount = 0

  init(usesTopicIDs: Bool) { self.usesTopicIDs = usesTopicIDs }

  var partitionCount: Int { entries.count }
  /// Whether the session has partitions that the present request has not taken.
  var hasMore: Bool { taken.count < entries.count }

  /// The most that ``byteCount`` is after this opening request.
  static func byteCount(for request: FetchRequest) -> Int {
    request.topics.reduce(baseBytes) { $0 + $1.partitions.count * (partitionBytes + $1.name.utf8.count) }
  }

  static func epoch(after epoch: Int32) -> Int32 { epoch == .max ? 1 : epoch + 1 }

  /// Why a request cannot continue the session; nil if it can.
  func refusal(ofEpoch epoch: Int32, usesTopicIDs: Bool) -> KafkaErrorCode? {
    guard epoch == self.epoch else { return .invalidFetchSessionEpoch }
    return usesTopicIDs == self.usesTopicIDs ? nil : .fetchSessionTopicIDError
  }

  /// Applies the changes of a request.
  ///
  /// - Returns: the watches to cancel.
  mutating func begin(_ request: FetchRequest) -> [Watch] {
    epoch = Self.epoch(after: epoch)
    requestCount += 1
    var active = taken + untaken
    var ended: [Watch] = []
    for topic in request.topics {
      for wanted in topic.partitions {
        let key = Key(topic: FetchedTopic(topic), index: wanted.index)
        if let watch = update(key, to: wanted) { ended.append(watch) }
        active.append(key)
      }
    }
    for topic in request.forgotten {
      ended += topic.partitions.compactMap { remove(Key(topic: FetchedTopic(topic), index: $0.value)) }
    }
    taken = []
    untaken = active.filter { key in
      guard let row = entries.index(forKey: key), entries.values[row].watch == nil else { return false }
      return exchange(&entries.values[row].listedIn, with: requestCount) < requestCount
    }
    return ended
  }

  private mutating func update(_ key: Key, to wanted: FetchRequest.Partition) -> Watch? {
    if let row = entries.index(forKey: key) {
      entries.values[row].wanted = wanted
      return entries.values[row].watch.take()
    }
    lastTurn += 1
    let entry = Entry(wanted: wanted, turn: lastTurn, byteCount: Self.partitionBytes + key.topic.name.utf8.count)
    entries[key] = entry
    byteCount += entry.byteCount
    topics[key.topic, default: 0] += 1
    return nil
  }

  private mutating func remove(_ key: Key) -> Watch? {
    guard let entry = entries.removeValue(forKey: key) else { return nil }
    byteCount -= entry.byteCount
    topics[key.topic] = topics[key.topic].flatMap { $0 > 1 ? $0 - 1 : nil }
    // A dictionary never gives memory back, which would then go uncounted.
    if entries.count < entries.capacity / 4 {
      entries = Dictionary(uniqueKeysWithValues: entries.map { ($0.key, $0.value) })
      topics = Dictionary(uniqueKeysWithValues: topics.map { ($0.key, $0.value) })
    }
    return entry.watch
  }

  /// - Returns: the watch to cancel; nil if the partition was not quiet.
  mutating func activate(_ key: Key) -> Watch? {
    guard let watch = entries[key]?.watch.take() else { return nil }
    untaken.append(key)
    return watch
  }

  /// - Returns: the watches to cancel.
  mutating func activateAll() -> [Watch] { Array(entries.keys).compactMap { activate($0) } }

  /// Hands the present request the active partitions that it does not have yet, in the order in which to serve them.
  mutating func takeActive() -> [FetchRequest.Topic] {
    guard !untaken.isEmpty else { return [] }
    let keys = exchange(&untaken, with: [])
    // Whole entries would be copied many times.
    var active: [(turn: Int, position: Int, wanted: FetchRequest.Partition)] = []
    for (position, key) in keys.enumerated() {
      guard let row = entries.index(forKey: key) else { continue }
      active.append((entries.values[row].turn, position, entries.values[row].wanted))
    }
    active.sort { $0.turn < $1.turn }
    var topics: [FetchRequest.Topic] = []
    for (_, position, wanted) in active {
      let key = keys[position]
      if topics.isEmpty || taken.last?.topic != key.topic {
        topics.append(FetchRequest.Topic(name: key.topic.name, id: key.topic.id))
      }
      topics[topics.count - 1].partitions.append(wanted)
      taken.append(key)
    }
    return topics
  }

  /// Reduces the results for the taken partitions to those that tell the client something new.
  ///
  /// - Parameter watch: begins to watch a partition that becomes quiet. It gets the position among all results too.
  mutating func answer(
    _ results: [FetchRequest.TopicResult], readsCommitted: Bool, watch: (Key, _ position: Int) -> Watch?
  ) -> [FetchRequest.TopicResult] {
    var position = 0
    return results.compactMap { topic in
      var reduced = topic
      reduced.partitions = topic.partitions.filter { result in
        defer { position += 1 }
        let key = taken[position]
        return note(result, of: key, readsCommitted: readsCommitted) { watch(key, position) }
      }
      return reduced.partitions.isEmpty ? nil : reduced
    }
  }

  /// - Returns: whether the client has to get the result.
  private mutating func note(
    _ result: FetchRequest.PartitionResult, of key: Key, readsCommitted: Bool, watch: () -> Watch?
  ) -> Bool {
    guard let row = entries.index(forKey: key) else {
      preconditionFailure("\(key) was taken, but is not in the session")
    }
    guard result.error == .none, result.preferredReplica < 0 else {
      entries.values[row].reported = nil
      return true
    }
    let offsets = Offsets(start: result.startOffset, stableEnd: result.lastStableOffset, end: result.highWatermark)
    let hasMoved = exchange(&entries.values[row].reported, with: offsets) != offsets
    guard result.records.byteCount == 0 else {
      // Only records cost a partition its turn. If new offsets did too, one that never fits would starve (KAFKA-12330).
      lastTurn += 1
      entries.values[row].turn = lastTurn
      return true
    }
    let readableEnd = readsCommitted ? offsets.stableEnd : offsets.end
    let wanted = entries.values[row].wanted.offset
    if readableEnd <= wanted, wanted <= offsets.end { entries.values[row].watch = watch() }
    return hasMoved
  }
}
