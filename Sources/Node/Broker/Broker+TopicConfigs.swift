package import CommitLog
import KafkaProtocol
import LogFormat
import Raft
import ReplicaInterface
package import ReplicatedState

extension Broker {
  /// All settings of a topic with the values in effect, as every protocol tells them.
  ///
  /// - Parameter retention: the cluster's.
  package func configs(of settings: TopicSettings, in retention: RetentionPolicy) -> [TopicConfigs.Entry] {
    // Tools would take a topic with fewer replicas than this for one that cannot be written.
    let inSync = min(quorum, settings.listedReplicas ?? .max)
    let effective =
      TopicConfigs.all(of: settings, in: retention) + [
        .init(name: TopicConfig.Name.largestBatch, value: largestBatch),
        .init(name: TopicConfig.Name.minimumInSync, value: "\(inSync)"),
      ]
    return TopicConfigs.withKept(of: settings, effective).map { entry in
      // A topic keeps a higher value, but is never described as safer than it is.
      guard entry.name == TopicConfig.Name.minimumInSync, Int(entry.value) ?? 0 > quorum else { return entry }
      return .init(name: entry.name, value: "\(quorum)", source: entry.source)
    }
  }

  /// The cluster's value of `max.message.bytes`.
  package var largestBatch: String { "\(catalog.batchLimits.maximumBatchBytes - RecordBatch.topicOverheadBytes)" }

  /// The highest `max.message.bytes` that a topic can have.
  package var highestBatchLimit: Int { catalog.batchLimits.largestTopicBatchBytes }

  /// A write needs a quorum of the voters, whatever a topic was given.
  package var quorum: Int { cluster.nodeStatus.configuration?.quorum ?? 1 }
}
