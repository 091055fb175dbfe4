package import CommitLog
import KafkaProtocol
import LogFormat
package import ReplicatedState

/// Kafka's settings of topics (`TopicConfig`), as they change a topic and as clients are told of them. A value.
package enum TopicConfigs {
  private typealias Name = TopicConfig.Name

  /// The values in effect for all topics, regardless of the values that were accepted.
  private static let inForce = ["compression.type": "producer", "unclean.leader.election.enable": "false"]

  private static let noLimit = TopicConfig.noLimit

  /// A setting as clients are told of it.
  package struct Entry: Hashable {
    package enum Source { case topic, cluster, byDefault }

    package var name: String
    package var value: String
    package var source: Source

    package init(name: String, value: String, source: Source = .byDefault) {
      (self.name, self.value, self.source) = (name, value, source)
    }
  }

  package struct Refusal: Error, CustomStringConvertible { package var description: String }

  /// - Parameter text: nil: as if nobody had set it.
  package static func set(_ name: String, to text: String?, in settings: inout TopicSettings) throws(Refusal) {
    let config: TopicConfig
    do throws(TopicConfig.Refusal) { config = try TopicConfig(name, text) } catch {
      throw Refusal(description: error.description)
    }
    switch config {
    case .age(let time): settings.configuredAgeMilliseconds = time
    case .bytes(let size): settings.retentionBytes = size
    case .minimumLag(let time): settings.minimumLagMilliseconds = time
    case .maximumLag(let time): settings.maximumLagMilliseconds = time
    case .tombstone(let time): settings.tombstoneMilliseconds = time
    case .cleanup(let compacts, let deletes): settings.cleanup = !compacts ? .delete : deletes ? .both : .compact
    case .fixed, .withoutEffect: break
    }
  }

  /// Everything that clients are told of a topic. Where it has no retention of its own, that is the cluster's if it applies.
  package static func all(of settings: TopicSettings, in cluster: RetentionPolicy) -> [Entry] {
    func retention(_ name: String, own: UInt64?, inherited: UInt64?) -> Entry {
      guard let own else { return entry(name, inherited: inherited) }
      return Entry(name: name, value: own == TopicSettings.unlimited ? noLimit : "\(own)", source: .topic)
    }
    func time(_ name: String, own: UInt64?, otherwise: UInt64) -> Entry {
      Entry(name: name, value: "\(own ?? otherwise)", source: own == nil ? .byDefault : .topic)
    }
    let entries = [
      retention(
        Name.age, own: settings.configuredAgeMilliseconds,
        inherited: settings.cleanup == .compact || settings.followsQueues ? nil : cluster.milliseconds),
      retention(
        Name.bytes, own: settings.retentionBytes, inherited: settings.followsCluster ? cluster.maximumBytes : nil),
      time(Name.minimumLag, own: settings.minimumLagMilliseconds, otherwise: 0),
      time(
        Name.maximumLag, own: settings.maximumLagMilliseconds, otherwise: TopicSettings.defaultMaximumLagMilliseconds),
      time(Name.tombstone, own: settings.tombstoneMilliseconds, otherwise: TopicSettings.defaultTombstoneMilliseconds),
      Entry(
        name: Name.cleanup, value: settings.cleanup.description,
        source: settings.cleanup == .delete ? .byDefault : .topic),
    ]
    let common = inForce.merging(TopicConfig.fixedValues) { $1 }.map { Entry(name: $0, value: $1) }
    return (entries + common).sorted { $0.name < $1.name }
  }

  /// The cluster's retention, by the names that it has on Kafka's brokers.
  package static func all(of cluster: RetentionPolicy) -> [Entry] {
    [
      entry("log.\(Name.bytes)", inherited: cluster.maximumBytes),
      entry("log.\(Name.age)", inherited: cluster.milliseconds),
    ]
  }

  private static func entry(_ name: String, inherited: UInt64?) -> Entry {
    inherited.map { Entry(name: name, value: "\($0)", source: .cluster) } ?? Entry(name: name, value: noLimit)
  }
}

extension RetentionPolicy {
  fileprivate var milliseconds: UInt64? { maximumAge.map { UInt64(($0 / .milliseconds(1)).rounded()) } }
}
