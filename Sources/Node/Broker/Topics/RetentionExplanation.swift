package import CommitLog
import KafkaProtocol
package import LogFormat
package import ReplicatedState

/// Tells people what removes a topic's records, and why a record is still there. It only describes what `MergePlanner` does.
package struct RetentionExplanation: Sendable {
  private typealias Name = TopicConfig.Name

  /// The first record of a partition.
  package struct Record: Sendable {
    package var offset: Offset
    /// Whether a mirror has copied it.
    package var isCopy: Bool
    /// The first record that its partition must keep for queues and groups. It is nil without a queue.
    package var firstKept: KeptJob?

    package init(offset: Offset, isCopy: Bool = false, firstKept: KeptJob? = nil) {
      self.offset = offset
      self.isCopy = isCopy
      self.firstKept = firstKept
    }
  }

  /// The rule that moves the start of the partitions. Compaction works beside it.
  private enum Rule {
    case mirror(String)
    /// A nil limit does not apply.
    case limits(age: Duration?, bytes: UInt64?, sharedBytes: UInt64?)
    case finishedJobs(age: Duration?)
    case sentLetters(age: Duration?)
    case unlimitedAge
    case noQueue
    case none
  }

  private let topic: String
  private let settings: TopicSettings
  private let rule: Rule
  private let hold: Duration?

  /// - Parameters:
  ///   - mirror: the mirror that has yet to promote the topic.
  ///   - hold: the time for which the cluster is still on hold.
  package init(
    of topic: String, _ settings: TopicSettings, in cluster: RetentionPolicy, hasQueue: Bool, mirror: String?,
    hold: Duration?
  ) {
    self.topic = topic
    self.settings = settings
    self.hold = hold
    rule = mirror.map(Rule.mirror) ?? Self.rule(by: settings, in: cluster, hasQueue: hasQueue)
  }

  private static func rule(by settings: TopicSettings, in cluster: RetentionPolicy, hasQueue: Bool) -> Rule {
    guard settings.cleanup != .compact else { return .none }
    guard !settings.keepsFinishedJobsForever else { return .unlimitedAge }
    let own = settings.retentionMilliseconds
    let ownAge = own.flatMap { $0 >= TopicSettings.unlimited ? nil : Duration.milliseconds($0) }
    if settings.followsQueues {
      // The first redrive creates its queue.
      return settings.takesDeadLetters ? .sentLetters(age: ownAge) : hasQueue ? .finishedJobs(age: ownAge) : .noQueue
    }
    let age = own == nil ? cluster.maximumAge : ownAge
    let sharedBytes = settings.followsCluster ? cluster.maximumBytes : nil
    guard age != nil || settings.keptBytes != nil || sharedBytes != nil else { return .none }
    return .limits(age: age, bytes: settings.keptBytes, sharedBytes: sharedBytes)
  }

  /// Kafka's names of the limits that have no effect now.
  package var unusedSettings: [String] {
    switch rule {
    case .limits: []
    case .none: settings.cleanup == .compact ? [Name.bytes, Name.age] : []
    case .unlimitedAge, .finishedJobs(_?), .sentLetters(_?): [Name.bytes]
    case .mirror, .noQueue, .finishedJobs(nil), .sentLetters(nil): [Name.bytes, Name.age]
    }
  }

  // MARK: The topic

  /// One sentence that says what removes the topic's records.
  package var removal: String {
    let ways = (conditions + (settings.needsKeys ? ["when a newer one has their key"] : [])).joined(separator: ", or ")
    guard !ways.isEmpty else {
      return "nothing deletes records, because \(obstacle ?? "no limit by age or size applies")"
    }
    var sentence = "records are deleted \(ways)"
    if let obstacle { sentence += "; the others stay, because \(obstacle)" }
    // A copier follows its source also during a hold.
    if case .mirror = rule { return sentence }
    if let hold { sentence += "; a hold pauses that for another \(hold.roughly)" }
    return sentence
  }

  private var conditions: [String] {
    func older(than age: Duration?) -> String { age.map { ", if they are older than \($0.roughly)" } ?? "" }
    switch rule {
    case .mirror(let name):
      return ["when the source of mirror \(name.debugDescription) deletes them, until the topic is promoted"]
    case .limits(let age, let bytes, let sharedBytes):
      let owner = settings.retentionMilliseconds == nil ? "the cluster's retention of " : ""
      return [
        age.map { "when they are older than \(owner)\($0.roughly)" },
        bytes.map { "when the later ones of their partition take \(Self.text(ofBytes: $0))" },
        sharedBytes.map { "when the topics that share the cluster's retention exceed \(Self.text(ofBytes: $0))" },
      ].compactMap(\.self)
    case .finishedJobs(let age):
      return ["when the topic's queues have finished them and its groups have read them\(older(than: age))"]
    case .sentLetters(let age): return ["when 'logctl queues redrive' has sent them back\(older(than: age))"]
    case .unlimitedAge, .noQueue, .none: return []
    }
  }

  /// The reason why a topic that follows its queues loses nothing to them, with the remedy.
  private var obstacle: String? {
    switch rule {
    case .unlimitedAge: Self.unlimitedAge(of: topic)
    case .noQueue:
      "the topic follows its queues and has none: create one, or give it ordinary retention with "
        + "'logctl topics alter \(topic) --config \(Name.followsQueues)=false'"
    default: nil
    }
  }

  static func unlimitedAge(of topic: String) -> String {
    "\(Name.age)=-1 keeps all that the topic's queues have finished: "
      + "remove it with 'logctl topics alter \(topic) --config \(Name.age)=default'"
  }

  private static func text(ofBytes bytes: UInt64) -> String {
    let units: [(size: UInt64, name: String)] = [
      (1 << 40, "TiB"), (1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB"),
    ]
    let unit = units.first { bytes > 0 && bytes.isMultiple(of: $0.size) }
    return unit.map { "\(bytes / $0.size)\($0.name)" } ?? "\(bytes) bytes"
  }

  // MARK: One record

  /// Returns a clause that follows "because".
  ///
  /// - Parameter maySee: whether the reader may learn the name of a group or queue.
  package func reason(forKeeping record: Record, maySee: (String) -> Bool) -> String {
    let held = hold.map { _ in "the cluster is on hold" }
    switch rule {
    case .mirror: return "the mirror has not seen the source delete it"
    case .unlimitedAge: return "the topic has \(Name.age)=-1"
    case .noQueue: return "no queue can finish it"
    case .none: return settings.needsKeys ? held ?? "compaction has not replaced it" : "no limit applies"
    case .limits(let age, _, _):
      guard record.isCopy, age != nil else { return held ?? "retention has not reached it yet" }
      return held ?? "the records that a mirror has copied expire together with the newest of them"
    case .finishedJobs(let age), .sentLetters(let age):
      guard let kept = record.firstKept else {
        return settings.takesDeadLetters ? "no redrive has sent it back" : "no queue has finished it"
      }
      guard kept.offset > record.offset else { return Self.text(of: kept.reason, maySee: maySee) }
      return held ?? age.map { "finished records stay for at least \($0.roughly)" }
        ?? "retention has not run since it was finished"
    }
  }

  private static func text(of reason: KeptJob.Reason, maySee: (String) -> Bool) -> String {
    func named(_ kind: String, _ name: String) -> String {
      maySee(name) ? "\(kind) \(name.debugDescription)" : "a \(kind) that you may not see"
    }
    return switch reason {
    case .unfinished(let queue): "\(named("queue", queue)) has not finished it"
    case .deadLetter(let queue): "it has a dead letter of \(named("queue", queue))"
    case .unread(let group): "\(named("group", group)) has not read it"
    case .skipped(let queue, _): "\(named("queue", queue)) has skipped it"
    case .notSentBack: "no redrive has sent it back"
    case .unreviewed(let queue): "the leader has yet to read the dead letters of \(named("queue", queue))"
    case .mayNotDelete(let queue): "\(named("queue", queue)) may not delete in this topic"
    }
  }
}
