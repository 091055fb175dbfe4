import Broker
import GroupProtocols
import KafkaProtocol

/// The part of DescribeConfigs and of both AlterConfigs that is about groups.
extension KafkaHandlers {
  func configs(
    ofGroup name: String, withDocumentation: Bool, _ call: KafkaCall
  ) throws(KafkaFailure) -> [DescribeConfigsRequest.Config] {
    let settings: GroupSettings
    do throws(BrokerError) { settings = try broker.queues.settings(of: name, shownTo: call.caller) } catch {
      throw KafkaFailure(error)
    }
    guard !name.isEmpty else { throw KafkaFailure(.invalidRequest, "the group's name is empty") }
    return GroupSetting.allCases.map { setting in
      var config = DescribeConfigsRequest.Config()
      (config.entry.name, config.entry.value, config.type) = (setting.rawValue, settings[setting], setting.valueType)
      if settings.written[setting.rawValue] != nil { config.source = DescribeConfigsRequest.Config.ofGroup }
      if withDocumentation { config.documentation = setting.documentation }
      return config
    }
  }

  func configure(
    group name: String, _ edits: [String: String?], _ call: KafkaCall, onlyChecks: Bool,
    completion: @escaping (Outcome) -> Void
  ) {
    func finish(_ error: BrokerError?) {
      guard let error else { return completion(.success(())) }
      var failure = KafkaFailure(ofChange: error)
      // To clients, settings belong to the controller, and not to a group's coordinator.
      if failure.code == .notCoordinator || failure.code == .coordinatorLoading { failure.code = .notController }
      if failure.code == .invalidGroupID { failure.code = .invalidRequest }
      completion(.failure(failure))
    }
    withShareGroup(name, right: .changeGroupSettings, call, orElse: finish) {
      $0.configure(edits, onlyValidates: onlyChecks, completion: finish)
    }
  }
}
