/// Says what a cluster must keep, may delete and must have deleted, and when a job must have run.
///
/// It knows the true time, what users did and what they were told. It follows the manual, and imports nothing of the
/// server.
struct RetentionModel {
  /// The settings of `logd` that keep the most among the voters.
  struct ClusterRules {
    var age: Duration?
    var bytes: Int?
    /// It is nil if the cluster has no archive.
    var archiveRetention: Duration?
    /// The setting `erase-within`, less the archive's retention.
    var erasureMargin = Duration.days(7)
    var offsetsRetention = Duration.days(7)
    var segmentBytes = 4096
    /// One voter has next to no retention for the archive, so all of `erase-within` is its margin.
    var hasOddVoter = false
  }

  struct Hold {
    var since: Timeline.Point
    var duration: Duration
    /// The disks have been short of space.
  }

  struct Group {
    /// The committed offset in the first partition, by topic.
    var offsets: [Int: Int] = [:]
    var usedAt: Timeline.Point
    var grounds: Grounds?
  }

  /// Everything that a backup holds.
  struct Contents {
    var topics: [ModelTopic] = []
    var queues: [String: ModelQueue] = [:]
    /// The jobs that a queue of each name may have finished when it left their topic.
    var formerJobs: [String: [RecordPlace: ModelJob]] = [:]
    var groups: [String: Group] = [:]
    /// The subject of each schema, by ID. The subject is nil after a permanent deletion.
    var schemas: [Int: String?] = [:]
    var holds: [Hold] = []
  }

  /// A moment to which the cluster can go back.
  struct Backup {
    var contents: Contents
    var time: Timeline
    /// The archive's folder at that moment.
    var folder: String?
    /// The index at which a restore to that moment stops reading.
    var end = UInt64.max
    var grounds: Grounds?
  }

  /// The number of the topic `log`.
  static let logTopic = 0
  /// The cluster looks for some kinds of work only once an hour.
  static let slack = Duration.hours(2)

  var time = Timeline()
  var contents = Contents()
  var backups: [Backup] = []
  var rules: ClusterRules {
    didSet { hinderedUntil = time.now }
  }
  var areDisksShort = false
  var isStoreFailing = false
  /// The cluster began with a restore or a recovery that may have compressed records differently.
  var mayHaveOtherFiles = false
  /// The last time at which something kept the cluster from deleting. Deadlines count from there.
  private(set) var hinderedUntil = Timeline.Point()
  private var wasHindered = false
  /// When the records were last read.
  var observedAt = Timeline.Point()
  /// The queue whose redrive may append copies just now.
  var appendingQueue: String?
  /// How often each rule has removed something, and each exception was needed.
  var tally: [String: Int] = [:]

  init(rules: ClusterRules) {
    self.rules = rules
    createTopic("log", partitions: 1, settings: [:])
  }

  subscript(place: RecordPlace) -> ModelRecord {
    get { contents.topics[place.topic].partitions[place.partition][place.offset] }
    set { contents.topics[place.topic].partitions[place.partition][place.offset] = newValue }
  }

  func topics(_ state: ModelTopic.State) -> [Int] {
    contents.topics.indices.filter { contents.topics[$0].state == state }
  }

  func topic(named name: String) -> Int? { contents.topics.firstIndex { $0.state == .live && $0.name == name } }

  /// The records of a topic that nobody has missed yet, in order.
  func places(in topic: Int) -> [RecordPlace] {
    contents.topics[topic].partitions.enumerated().flatMap { partition, records in
      records.indices.filter { records[$0].isPresent }.map {
        RecordPlace(topic: topic, partition: partition, offset: $0)
      }
    }
  }

  func name(of place: RecordPlace) -> String {
    "\(contents.topics[place.topic].name)/\(place.partition)@\(place.offset)"
  }

  func isHeld(granting exception: RetentionException?) -> Bool {
    contents.holds.contains {
      !time.mayHavePassed($0.duration, since: $0.since, granting: exception)
    }
  }

  /// Whether the cluster has had `limit` and some slack since all of these points, with nothing in its way.
  func isOverdue(_ limit: Duration, since points: Timeline.Point...) -> Bool {
    (points + [hinderedUntil]).allSatisfy { time.hasSurelyPassed(limit + Self.slack, since: $0) }
  }

  /// Notes what may go as things are now. Call it after time has passed, and after each operation.
  mutating func review() {
    // A hold lasts at least until the clocks show the end that it was given. A step forward does not bring that end
    // closer, unless it undoes a step that the cluster has recorded.
    let mayBeHeld = contents.holds.contains {
      !time.hasSurelyPassed($0.duration, since: $0.since)
        || time.leastOfTrueAndWallTime(since: $0.since) < $0.duration
    }
    let isHindered = areDisksShort || isStoreFailing || mayBeHeld
    if exchange(&wasHindered, with: isHindered) || isHindered { hinderedUntil = time.now }
    reviewJobs()
    reviewTables()
    reviewRecords()
  }

  mutating func count(_ exception: RetentionException) { tally["exception: \(exception.rawValue)", default: 0] += 1 }

  /// Counts that something has gone, or throws if it had to be kept.
  mutating func noteLoss(of kind: String, _ fate: Fate, _ what: (Self) -> String) throws(RetentionFinding) {
    switch fate {
    case .mustBeKept: throw RetentionFinding("\(kind) is kept", what(self))
    case .mustBeGone(let rule): tally["gone: \(rule)", default: 0] += 1
    case .mayGo(let grounds):
      if let exception = grounds.exception { return count(exception) }
      tally["gone: \(grounds.rule)", default: 0] += 1
    }
  }

  /// Returns something that was there at the last look, and must be gone by now.
  var overdue: RetentionFinding? { overdueRecord ?? overdueInTables }

  /// A recovery or a restore has begun a new cluster, whose archive is empty.
  mutating func beginCluster(from backup: Backup?) {
    if let backup {
      contents = backup.contents
      time.resume(from: backup.time)
      observedAt = backup.time.now
    }
    backups = []
    hinderedUntil = time.now
    changeJobs { _, job in job.lock = nil }
  }
}
