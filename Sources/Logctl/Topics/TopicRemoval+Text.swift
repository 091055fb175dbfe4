import FoundationEssentials
import KafkaProtocol
import ProgLogClient

extension TopicRemoval.Record {
  var text: String {
    let time = Date(timeIntervalSince1970: Double(self.timestampMilliseconds / 1000)).formatted(
      Date.ISO8601FormatStyle())
    let scope = self.isPartial ? "; other partitions may have older records" : ""
    return "offset \(self.offset) of partition \(self.partition) (\(time)), kept because \(self.reason)\(scope)"
  }
}

extension TopicDescription {
  var followsQueues: Bool { SettingsChange.Rules(self).followsQueues }

  /// Whether `retention.ms=-1` keeps the topic's queues from deleting anything.
  var keepsFinishedJobsForever: Bool {
    self.followsQueues && SettingsChange.Rules(self).finishedJobAge?.isUnlimited == true
  }

  /// A warning if ``keepsFinishedJobsForever``.
  var warningOfUnlimitedAge: String? {
    guard self.keepsFinishedJobsForever else { return nil }
    let name = TopicConfig.Name.age
    return "topic \(self.name) deletes nothing that its queues have finished, because it has \(name)=-1: "
      + "remove that with 'logctl topics alter \(self.name) --config \(name)=default'"
  }
}

extension Duration {
  /// Whether this is Kafka's -1.
  var isUnlimited: Bool { self.wholeMilliseconds == .max }
}
