import Broker
import LogFormat
import ProgLogAPI
import RPCServer
import ReplicaInterface
import ReplicatedState
import SwiftProtobuf

/// The methods for a topic's settings by Kafka's names.
extension TopicAdminService {
  private typealias Description = Proglog_Admin_V1_DescribeTopicConfigResponse

  @Sendable func describeConfig(_ request: Proglog_Admin_V1_DescribeTopicConfigRequest, _ call: RPCCall) {
    // A change that was acknowledged a moment ago must show.
    broker.catalog.confirmEnd { unconfirmed in
      answer(call) { () throws(RPCStatus) -> Description in
        if let unconfirmed { throw RPCStatus(unconfirmed) }
        let name = try permittedName(request.name, to: [.seeTopicSettings], call)
        let settings =
          if let found = broker.catalog.lookUp(request.name) { found.settings } else {
            try topic(named: name, for: call.caller).settings
          }
        let entries = broker.configs(of: settings, in: retention).sorted { $0.name < $1.name }
        return .with { $0.settings = entries.map { message(of: $0, in: settings) } }
      }
    }
  }

  @Sendable func explainRetention(_ request: Proglog_Admin_V1_ExplainRetentionRequest, _ call: RPCCall) {
    broker.catalog.confirmEnd { unconfirmed in
      let found: CatalogTopic
      do throws(RPCStatus) {
        if let unconfirmed { throw RPCStatus(unconfirmed) }
        let name = try permittedName(request.name, to: [.seeTopicSettings], call)
        found =
          if let known = broker.catalog.lookUp(request.name) { known } else {
            CatalogTopic(try topic(named: name, for: call.caller))
          }
      } catch { return call.finish(error) }
      let reporter = RetentionReporter(
        of: found, for: call.caller, broker.catalog, broker.diskUsage, cluster: broker.cluster.nodeStatus,
        retention: retention)
      reporter.run { report in answer(call) { Proglog_Admin_V1_ExplainRetentionResponse(report) } }
    }
  }

  private func message(of entry: TopicConfigs.Entry, in settings: TopicSettings) -> Description.Setting {
    var message = Description.Setting()
    message.name = entry.name
    message.value = entry.value
    message.source =
      switch entry.source {
      case .topic: .topic
      case .cluster: .cluster
      case .byDefault: .default
      }
    message.effective = TopicConfigs.hasEffect(entry.name, in: settings)
    message.note =
      TopicConfigs.documentation(of: entry.name, in: settings, highestBatchLimit: broker.highestBatchLimit) ?? ""
    return message
  }

  @Sendable func configure(_ request: Proglog_Admin_V1_SetTopicConfigRequest, _ call: RPCCall) throws(RPCStatus) {
    try change(request.values, in: "values", of: request.name, call)
  }

  @Sendable func resetConfig(_ request: Proglog_Admin_V1_ResetTopicConfigRequest, _ call: RPCCall) throws(RPCStatus) {
    try change(Dictionary(request.settings.map { ($0, nil) }) { $1 }, in: "settings", of: request.name, call)
  }

  /// - Parameter values: nil resets a setting.
  private func change(
    _ values: [String: String?], in field: String, of name: String, _ call: RPCCall
  ) throws(RPCStatus) {
    let name = try permittedName(name, to: [.changeTopicSettings], call)
    let topic = try topic(named: name, for: call.caller)
    var settings = admin.latestSettings(of: topic)
    do throws(TopicConfigs.Refusal) {
      for (key, value) in values.sorted(by: { $0.key < $1.key }) {
        try TopicConfigs.keep(key, as: value, in: &settings)
      }
    } catch { throw RPCStatus(.invalidArgument, "\(field): \(error)") }
    admin.perform(.configure(topic, settings), for: call.caller) { answer(call, withAltered: name, after: $0) }
  }
}

extension Proglog_Admin_V1_ExplainRetentionResponse {
  fileprivate init(_ report: RetentionReport) {
    self.init()
    removal = report.explanation.removal
    unusedSettings = report.explanation.unusedSettings
    guard let record = report.oldest else { return }
    oldest.partition = UInt32(record.partition)
    oldest.offset = record.offset.rawValue
    oldest.timestampMilliseconds = record.milliseconds
    oldest.reason = record.reason
    oldest.isPartial = report.isPartial
  }
}
