import CommitLog
import KafkaProtocol

extension KafkaHandlers {
  func alterConfigs(_ request: IncrementalAlterConfigsRequest, _ call: KafkaCall) {
    changeSettings(request.resources.map { ($0.resource, $0.configs) }, call, onlyChecks: request.onlyChecks) {
      configs, settings throws(KafkaFailure) in
      for config in configs {
        switch IncrementalAlterConfigsRequest.Config.Operation(rawValue: config.operation) {
        case .set: try self.set(config.name, config.value, in: &settings)
        case .delete: try self.set(config.name, nil, in: &settings)
        case let operation? where config.name == TopicConfig.Name.cleanup:
          let (present, named) = (
            TopicConfig.list(settings.cleanup.description), TopicConfig.list(config.value ?? "")
          )
          let wanted = operation == .append ? present.union(named) : present.subtracting(named)
          try self.set(config.name, wanted.joined(separator: ","), in: &settings)
        case .some where TopicConfig.isListWithoutEffect(config.name):
          try self.set(config.name, config.value, in: &settings)
        default:
          throw KafkaFailure(.invalidConfig, "\(config.name) is not a list, so values cannot be appended or subtracted")
        }
      }
    } then: {
      call.answer(IncrementalAlterConfigsRequest.self, $0)
    }
  }
}
