import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func alterConfigs(_ request: IncrementalAlterConfigsRequest, _ call: KafkaCall) {
    changeSettings(request.resources.map { ($0.resource, $0.configs) }, call, onlyChecks: request.onlyChecks) {
      ($0.name, $0.value == nil && IncrementalAlterConfigsRequest.Config.Operation(rawValue: $0.operation) != .delete)
    } _: { configs, settings throws(KafkaFailure) in
      for config in configs {
        switch IncrementalAlterConfigsRequest.Config.Operation(rawValue: config.operation) {
        case .set: try self.set(config.name, config.value, in: &settings)
        case .delete: try self.set(config.name, nil, in: &settings)
        case let operation?
        where config.name == TopicConfig.Name.cleanup || TopicConfig.isListWithoutEffect(config.name):
          let list = TopicConfigs.list(
            config.name, in: settings, operation == .append ? .with : .without, config.value ?? "")
          try self.set(config.name, list, in: &settings)
        default: throw .notAList(config.name)
        }
      }
    } groupEdits: { configs throws(KafkaFailure) in
      var edits: [String: String?] = [:]
      for config in configs {
        switch IncrementalAlterConfigsRequest.Config.Operation(rawValue: config.operation) {
        case .set: edits.updateValue(config.value, forKey: config.name)
        case .delete: edits.updateValue(nil, forKey: config.name)
        default: throw .notAList(config.name)
        }
      }
      return edits
    } then: {
      call.answer(IncrementalAlterConfigsRequest.self, $0)
    }
  }
}
