import GroupProtocols
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func replaceConfigs(_ request: AlterConfigsRequest, _ call: KafkaCall) {
    changeSettings(request.resources.map { ($0.resource, $0.configs) }, call, onlyChecks: request.onlyChecks) {
      ($0.name, $0.value == nil)
    } _: { configs, settings throws(KafkaFailure) in
      let factor = settings.replicationFactor
      settings = TopicSettings(owner: settings.owner)
      settings.replicationFactor = factor
      for config in configs { try self.set(config.name, config.value, in: &settings) }
    } groupEdits: { configs throws(KafkaFailure) in
      var edits: [String: String?] = [:]
      for setting in GroupSetting.allCases where setting != .owner { edits.updateValue(nil, forKey: setting.rawValue) }
      for config in configs { edits.updateValue(config.value, forKey: config.name) }
      return edits
    } then: {
      call.answer(AlterConfigsRequest.self, $0)
    }
  }
}
