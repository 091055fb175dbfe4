/// One record in one queue.
struct ModelJob {
  enum State {
    /// The queue's start, a reset or a purge has passed over it.
    case skipped
    case open
    /// It was rejected or has used up its deliveries, and its dead letter has not been seen.
    case failing
    /// A redrive or a purge may or may not have reached it.
    case uncertain
    case accepted
    case dead
  }

  struct Lock {
    /// Tells the deliveries of a run apart.
    var delivery: Int
    var since: Timeline.Point
    var duration: Duration
  }

  struct Pause {
    var since: Timeline.Point
    var duration: Duration
    /// It is set while the pause is a lock, after which this backoff begins.
    var backoff: Duration?
    /// One of ``ModelQueue/lockSettings`` has changed during the lock, so the leader may not know the job's key.
    var mayHoldAllKeys = false
  }

  var state = State.open
  var deliveries = 0
  var lock: Lock?
  /// The longest time for which it may stay locked or in backoff.
  var pause: Pause? {
    didSet { askedAt = nil }
  }
  /// When a worker first asked the present leader for jobs while this one waited.
  var askedAt: Timeline.Point?
  /// It was accepted or became a dead letter, or may have failed while the queue had no dead-letter topic.
  var mayHaveEnded = false
  var wasRedriven = false

  var isSurelyUnfinished: Bool { state == .open || state == .failing && !mayHaveEnded }
  var mayBeUnfinished: Bool { state == .open || state == .failing || state == .uncertain }
}

/// A queue, as docs/reference/queues.md explains it.
struct ModelQueue {
  /// The defaults of `logctl queues create`, where they differ from Kafka's.
  static let createdSettings = [
    "share.auto.offset.reset": "earliest", "share.delivery.count.limit": "12", "proglog.retry.backoff.ms": "1000",
    "errors.deadletterqueue.copy.record.enable": "true",
  ]
  static let lockSettings = ["share.record.lock.duration.ms", "proglog.key.order.enable"]
  static let deadLetterSetting = "errors.deadletterqueue.topic.name"

  var settings: [String: String]
  /// The topics, and for each whether a user who may trim it has added it while it took no dead letters.
  var topics: [Int: Bool] = [:]
  var formerDeadLetterTopics: Set<String> = []
  var wasMadeByConsumer = false
  /// A job that waits for its own time stays in backoff when the setting is removed.
  var hadTimeHeader = false
  var jobs: [RecordPlace: ModelJob] = [:]

  private func number(_ name: String, or standard: Int) -> Int { settings[name].flatMap { Int($0) } ?? standard }

  var deadLetterTopic: String? { settings[Self.deadLetterSetting].flatMap { $0.isEmpty ? nil : $0 } }
  var startsAtEarliest: Bool { settings["share.auto.offset.reset"] == "earliest" }
  var startsAtAge: Bool { settings["share.auto.offset.reset"]?.hasPrefix("by_duration") == true }
  var isPaused: Bool { settings["proglog.paused"] == "true" }
  var hasKeyOrder: Bool { settings["proglog.key.order.enable"] == "true" }
  var hasTimeHeader: Bool { settings["proglog.delivery.time.header"] != nil }
  var deliveryLimit: Int { number("share.delivery.count.limit", or: 5) }
  var maximumLocks: Int { number("share.partition.max.record.locks", or: 2000) }
  var delay: Duration { .milliseconds(number("proglog.delivery.delay.ms", or: 0)) }
  var lockDuration: Duration { .milliseconds(number("share.record.lock.duration.ms", or: 30_000)) }

  var longestBackoff: Duration {
    let first = number("proglog.retry.backoff.ms", or: 0)
    return .milliseconds(first == 0 ? 0 : max(first, number("proglog.retry.backoff.max.ms", or: 900_000)))
  }
}
