/// Where a record was appended. Topics are numbered in the order of their creation, because names are used again.
struct RecordPlace: Hashable, Comparable {
  var topic: Int
  var partition: Int
  var offset: Int

  func sharesPartition(with other: Self) -> Bool { topic == other.topic && partition == other.partition }

  static func < (left: Self, right: Self) -> Bool {
    (left.topic, left.partition, left.offset) < (right.topic, right.partition, right.offset)
  }
}

/// A record as a consumer sees it.
struct RecordContent: Equatable {
  /// The headers of a dead letter.
  struct Origin: Equatable {
    var queue: String
    var topic: String
    var partition: Int
    var offset: Int
  }

  var key: String?
  /// No two produced records have the same value. A tombstone has none.
  var value: String?
  /// The true time that the header `deliver-at` names.
  var deliverAt: Duration?
  var origin: Origin?

  var bytes: Int { value?.utf8.count ?? 0 }
}

struct ModelRecord {
  /// A batch that its producer has compressed.
  struct Batch {
    var first: Int
    var count: Int
    var bytes: Int
  }

  var content: RecordContent
  /// The server writes dead letters unobserved, so the append lies between two points.
  var earliest: Timeline.Point
  var latest: Timeline.Point
  /// When a consumer first missed it.
  var goneAt: Timeline.Point?
  /// They outlast a change of settings until the cluster has settled, because a merge may be under way.
  var grounds: Grounds?
  /// Since then it has been a finished job that nothing needs.
  var removableSince: Timeline.Point?
  /// It is such a job, and its file is in object storage.
  var isStoredJob = false
  /// A job before it is not finished, and its partition's start stays there though compaction has removed the record.
  var followsCompactedJob = false
  /// A redrive may have sent this letter back.
  var wasSentBack = false
  /// Its producer's clock was wrong.
  var hasOddTimestamp = false
  /// The job of a dead letter.
  var job: RecordPlace?
  /// A redrive may have passed this letter.
  var hasMetRedrive = false

  var batch: Batch?

  var isPresent: Bool { goneAt == nil }

  /// The least that it takes on a disk. A merge may compress it better than its producer did.
  var leastBytes: Int { batch.map { $0.bytes / $0.count / 2 } ?? content.bytes }
}

/// The settings of a topic, as docs/reference/retention.md explains them.
struct TopicRules {
  /// Kafka's -1, as a number of milliseconds or bytes that no run reaches.
  private static let unlimited = 1 << 50

  let written: [String: String]
  let age: Duration?
  let bytes: Int?
  let deletes: Bool
  let compacts: Bool
  let followsQueues: Bool
  let takesDeadLetters: Bool
  let minimumLag: Duration
  let maximumLag: Duration
  let tombstoneAge: Duration

  /// - Parameter old: the rules before a change.
  init(_ written: [String: String], after old: TopicRules? = nil) {
    func number(_ name: String) -> Int? { written[name].flatMap { Int($0) }.map { $0 < 0 ? Self.unlimited : $0 } }
    func time(_ name: String) -> Duration? { number(name).map { .milliseconds($0) } }
    self.written = written
    bytes = number("retention.bytes")
    deletes = written["cleanup.policy"] != "compact"
    compacts = written["cleanup.policy"]?.hasPrefix("compact") == true
    followsQueues = written["proglog.retention.follow.queues"] == "true"
    takesDeadLetters = written["errors.deadletterqueue.group.enable"] == "true"
    let keptFinishedJobs = old.map { $0.deletes && $0.followsQueues && $0.age != nil } ?? false
    let ignoresAge = deletes && followsQueues && written["retention.ms"] == "-1" && !keptFinishedJobs
    age = ignoresAge ? nil : time("retention.ms")
    minimumLag = time("min.compaction.lag.ms") ?? .zero
    maximumLag = time("max.compaction.lag.ms") ?? .days(7)
    tombstoneAge = time("delete.retention.ms") ?? .days(1)
  }

  var sharesClusterBytes: Bool { deletes && !followsQueues && age == nil && bytes == nil }
}

struct ModelTopic {
  enum State { case live, deleted, purged }

  var name: String
  var rules: TopicRules
  /// The last change of its state or its settings.
  var changedAt: Timeline.Point
  /// All records that each partition has ever had, by offset.
  var partitions: [[ModelRecord]]
  var state = State.live
  var wasCompacted = false
  /// The last change of its settings that switched compaction on.
  var becameCompactedAt: Timeline.Point?
  /// Why a deleted topic may be purged.
  var grounds: Grounds?
  /// A redrive keeps its progress in a queue on this topic.
  var wasRedriven = false
  /// A user who may trim it has run such a redrive.
  var wasRedrivenByOwner = false
}

extension [String: String] {
  /// An edit without a value restores the default.
  func applying(_ edits: [String: String?]) -> Self { edits.reduce(into: self) { $0[$1.key] = $1.value } }
}
