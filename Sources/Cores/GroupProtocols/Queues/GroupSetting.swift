package import KafkaProtocol
import ReplicatedState

/// A setting of a group. Those without the prefix `proglog.` have Kafka's names and defaults, but wider bounds.
package enum GroupSetting: String, CaseIterable, Sendable {
  case consumerHeartbeatInterval = "consumer.heartbeat.interval.ms"
  case consumerSessionTimeout = "consumer.session.timeout.ms"
  case copiesDeadLetters = "errors.deadletterqueue.copy.record.enable"
  case deadLetterTopic = "errors.deadletterqueue.topic.name"
  case delay = "proglog.delivery.delay.ms"
  case maximumRecords = "proglog.delivery.max.records"
  case timeHeader = "proglog.delivery.time.header"
  case keyOrder = "proglog.key.order.enable"
  case owner = "proglog.owner"
  case paused = "proglog.paused"
  case maximumBackoff = "proglog.retry.backoff.max.ms"
  case backoff = "proglog.retry.backoff.ms"
  case start = "share.auto.offset.reset"
  case deliveryLimit = "share.delivery.count.limit"
  case shareHeartbeatInterval = "share.heartbeat.interval.ms"
  case isolation = "share.isolation.level"
  case maximumLocks = "share.partition.max.record.locks"
  case lockDuration = "share.record.lock.duration.ms"
  case allowsRenewal = "share.renew.acknowledge.enable"
  case shareSessionTimeout = "share.session.timeout.ms"

  package struct Refusal: Error, Equatable, CustomStringConvertible {
    package let description: String
  }

  /// Two weeks, for which SQS keeps a message at most. The log has 32 bits for a backoff.
  package static let longestBackoffMilliseconds: Int64 = 14 * 24 * hour
  /// In milliseconds.
  private static let hour: Int64 = 3_600_000
  /// The longest value, in bytes. It holds a topic's name or owner.
  private static let maximumBytes = 255

  private var definition: (syntax: ConfigSyntax, defaultValue: String, documentation: String) {
    switch self {
    case .consumerHeartbeatInterval, .shareHeartbeatInterval:
      (.integer(100...Self.hour), "5000", "The time between the heartbeats of a member.")
    case .consumerSessionTimeout, .shareSessionTimeout:
      (.integer(1000...Self.hour), "45000", "A member without a heartbeat for this long is removed.")
    case .copiesDeadLetters: (.flag, "false", "Whether a dead letter has the key, value and headers of its record.")
    case .deadLetterTopic: (.text, "", "The topic for records that are rejected or reach the delivery limit.")
    case .delay: (.long(from: 0), "0", "The time between the append of a record and its first delivery.")
    case .maximumRecords:
      (.integer(1...Int64(Int32.max)), "\(Int32.max)", "The most records that a worker gets at a time.")
    case .timeHeader: (.text, "", "The name of a header with the time before which its record is not delivered.")
    case .paused: (.flag, "false", "Whether the queue delivers nothing. Workers can still acknowledge.")
    case .keyOrder: (.flag, "false", "Whether a record waits until the earlier ones of its key are finished.")
    case .owner: (.text, "", "The program or resource that manages the queue. The servers only keep the value.")
    case .maximumBackoff: (.integer(0...Self.longestBackoffMilliseconds), "900000", "The backoff stops doubling here.")
    case .backoff:
      (
        .integer(0...Self.longestBackoffMilliseconds), "0",
        "The time before the first retry. It doubles with each retry."
      )
    case .start: (.text, "latest", "The position at which the queue starts in a new topic.")
    case .deliveryLimit: (.integer(1...Int64(Int16.max)), "5", "The most deliveries of a record.")
    case .isolation:
      (.oneOf(["read_committed", "read_uncommitted"]), "read_uncommitted", "Whether aborted records are skipped.")
    case .maximumLocks: (.integer(1...10_000), "2000", "The most records of a partition that are locked at a time.")
    case .lockDuration: (.integer(100...12 * Self.hour), "30000", "The time that a worker has to acknowledge a record.")
    case .allowsRenewal: (.flag, "true", "Whether workers may renew their locks.")
    }
  }

  package var defaultValue: String { definition.defaultValue }
  package var documentation: String { definition.documentation }
  package var valueType: DescribeConfigsRequest.Config.ValueType { definition.syntax.valueType }

  package init(named name: String) throws(Refusal) {
    guard let setting = Self(rawValue: name) else {
      throw Refusal(
        description: "groups have no setting \(name.prefix(Self.maximumBytes).debugDescription); they have "
          + Self.allCases.map(\.rawValue).joined(separator: ", "))
    }
    self = setting
  }

  /// Returns the value in its usual spelling.
  func spelling(of text: String) throws(Refusal) -> String {
    func refusal(_ advice: String) -> Refusal {
      Refusal(description: "\(rawValue) cannot be \(text.prefix(Self.maximumBytes).debugDescription): write \(advice)")
    }
    guard text.utf8.count <= Self.maximumBytes else { throw refusal("at most \(Self.maximumBytes) bytes") }
    guard let value = definition.syntax.parse(text) else { throw refusal(definition.syntax.advice) }
    if self == .start, QueueStart(value) == nil {
      throw refusal("earliest, latest, or an ISO 8601 duration such as by_duration:P1DT12H")
    }
    if self == .deadLetterTopic, !value.isEmpty, ((try? TopicName(value)) ?? .log) == .log {
      throw refusal("the name of a topic other than \"log\"")
    }
    return value
  }
}
