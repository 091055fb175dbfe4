import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  /// Kafka's types. There are no loggers with settings and no subscriptions to metrics here, so their lists are empty.
  private static let configResourceTypes: Set<Int8> = [
    ConfigResource.topic, ConfigResource.broker, ConfigResource.brokerLogger, ConfigResource.clientMetrics,
    ConfigResource.group,
  ]

  func listConfigResources(_ request: ListConfigResourcesRequest, _ call: KafkaCall) {
    typealias Request = ListConfigResourcesRequest
    func refuse(_ error: KafkaErrorCode) { call.answer(Request.self, .with { $0.error = error }) }
    if let refusal = refusal(of: .seeBrokerSettings, call) { return refuse(refusal.code) }
    let types = request.types.isEmpty ? Self.configResourceTypes : Set(request.types.map(\.value))
    guard types.isSubset(of: Self.configResourceTypes) else { return refuse(.unsupportedVersion) }
    broker.catalog.confirmEnd { [self] _ in
      let (caller, brokers) = (call.caller, cluster(for: call).brokers.map { "\($0.id)" })
      // An ACL that gives one of these two rights gives both. The policy file lets every user see the brokers' settings, which
      // must not show the names of other teams.
      let listsAll = broker.gate.allows(.seeQuotas, to: caller)
      let rows = broker.catalog.view.allTopics.count + broker.queues.configuredGroups.rows
      let snapshot = { (self.broker.catalog.view, self.broker.queues.configuredGroups) }
      call.answer(Request.self, rows: rows, from: snapshot) { catalog, groups in
        var response = Request.Response()
        func add(_ type: Int8, _ names: @autoclosure () -> [String], needing right: Right?) {
          guard types.contains(type) else { return }
          for name in names() where listsAll || right.map({ catalog.gate.allows($0, on: name, to: caller) }) ?? true {
            response.resources.append(.with { ($0.name, $0.type) = (name, type) })
          }
        }
        add(ConfigResource.group, groups.names, needing: .seeGroupSettings)
        add(ConfigResource.broker, brokers, needing: nil)
        add(ConfigResource.topic, catalog.allTopics.map(\.name.rawValue), needing: .seeTopicSettings)
        return response
      }
    }
  }
}
