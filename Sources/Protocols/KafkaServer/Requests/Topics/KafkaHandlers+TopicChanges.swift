import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

/// Helpers shared by the requests that create, change and delete topics.
extension KafkaHandlers {
  /// kafka-reassign-partitions sets and deletes these on every broker. A reassignment moves nothing, so they are not kept.
  private static let throttles: Set = [
    "leader.replication.throttled.rate", "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
  ]

  typealias Outcome = Result<Void, KafkaFailure>

  /// Performs one operation after the other, so that each is judged with those before it.
  func carryOut<Wanted>(
    _ wanted: [Wanted], _ call: KafkaCall, onlyChecks: Bool,
    operation: @escaping (Wanted) throws(KafkaFailure) -> TopicOperation, completion: @escaping ([Outcome]) -> Void
  ) {
    carryOut(
      wanted, call,
      step: { wanted, done throws(KafkaFailure) in
        try self.perform(operation(wanted), call, onlyChecks: onlyChecks, done)
      }, completion: completion)
  }

  private func carryOut<Wanted>(
    _ wanted: [Wanted], _ call: KafkaCall,
    step: @escaping (Wanted, _ done: @escaping (Outcome) -> Void) throws(KafkaFailure) -> Void,
    completion: @escaping ([Outcome]) -> Void
  ) {
    // Make sure that a topic that was just created is visible.
    broker.catalog.confirmEnd { unconfirmed in
      if let unconfirmed {
        return completion(wanted.map { _ in .failure(KafkaFailure(.notController, unconfirmed.description)) })
      }
      call.inRounds(
        wanted, atOnce: KafkaCall.changesAtOnce,
        { wanted, done in do throws(KafkaFailure) { try step(wanted, done) } catch { done(.failure(error)) } },
        then: completion)
    }
  }

  private func perform(
    _ operation: TopicOperation, _ call: KafkaCall, onlyChecks: Bool, _ done: @escaping (Outcome) -> Void
  ) throws(KafkaFailure) {
    do throws(BrokerError) { try broker.topicAdmin.validate(operation) } catch { throw KafkaFailure(ofChange: error) }
    let finish: TopicAdmin.Completion = { done($0.mapError { KafkaFailure(ofChange: $0) }) }
    guard !onlyChecks else {
      return broker.topicAdmin.reviewSchemas(of: operation, for: call.caller, completion: finish)
    }
    broker.topicAdmin.perform(operation, for: call.caller, completion: finish)
  }

  /// - Parameters:
  ///   - entry: the setting's name, and whether it lacks a value that it needs.
  ///   - groupEdits: the new values for a group; nil returns a setting to its default.
  func changeSettings<Config>(
    _ wanted: [(resource: ConfigResource, configs: [Config])], _ call: KafkaCall, onlyChecks: Bool,
    entry: @escaping (Config) -> (name: String, lacksValue: Bool),
    _ change: @escaping ([Config], inout TopicSettings) throws(KafkaFailure) -> Void,
    groupEdits: @escaping ([Config]) throws(KafkaFailure) -> [String: String?],
    then answer: @escaping (IncrementalAlterConfigsRequest.Response) -> Void
  ) {
    let repeated = wanted.repeated(by: \.resource)
    carryOut(
      wanted, call,
      step: { wanted, done throws(KafkaFailure) in
        guard !repeated.contains(wanted.resource) else { throw .namedTwice("this resource") }
        let entries = wanted.configs.map(entry)
        if let name = entries.repeated(by: \.name).min() { throw .namedTwice("\(name.prefix(255))") }
        if let name = entries.first(where: \.lacksValue)?.name { throw .noValue(.invalidRequest, of: name) }
        if wanted.resource.type == ConfigResource.group {
          let edits = try groupEdits(wanted.configs)
          return self.configure(group: wanted.resource.name, edits, call, onlyChecks: onlyChecks, completion: done)
        }
        guard wanted.resource.type == ConfigResource.topic else {
          if wanted.resource.type == ConfigResource.broker, !wanted.configs.isEmpty,
            wanted.configs.allSatisfy({ Self.throttles.contains(entry($0).name) })
          {
            return done(.success(()))
          }
          throw KafkaFailure(.invalidRequest, "broker settings cannot be changed by this API: see 'logd --help'")
        }
        let topic = try self.administeredTopic(wanted.resource.name, .changeTopicSettings, call)
        var settings = self.broker.topicAdmin.latestSettings(of: topic)
        try change(wanted.configs, &settings)
        try self.perform(.configure(topic, settings), call, onlyChecks: onlyChecks, done)
      },
      completion: { outcomes in
        var response = IncrementalAlterConfigsRequest.Response()
        response.results = wanted.map { resource, _ in .with { $0.resource = resource } }
        response.results.take(outcomes)
        answer(response)
      })
  }

  func set(
    _ name: String, _ value: String?, in settings: inout TopicSettings
  ) throws(KafkaFailure) {
    do throws(TopicConfigs.Refusal) { try TopicConfigs.keep(name, as: value, in: &settings) } catch {
      throw KafkaFailure(.invalidConfig, error.description)
    }
  }

  func permitAdministering(_ name: String, _ right: Right, _ call: KafkaCall) throws(KafkaFailure) {
    do throws(BrokerError) { try broker.gate.permit(right, on: name, to: call.caller) } catch {
      throw KafkaFailure(error)
    }
  }

  static func validName(_ text: String) throws(KafkaFailure) -> TopicName {
    do throws(TopicNameError) { return try TopicName(text) } catch {
      throw KafkaFailure(.invalidTopic, error.description)
    }
  }

  /// A topic that the caller may change or delete.
  func administeredTopic(_ text: String, _ right: Right, _ call: KafkaCall) throws(KafkaFailure) -> Topic {
    try permitAdministering(text, right, call)
    guard let name = try? TopicName(text), broker.catalog.table != nil else {
      throw KafkaFailure(.unknownTopicOrPartition, "there is no topic \"\(text)\"")
    }
    do throws(BrokerError) { return try broker.topicAdmin.topic(named: name, for: call.caller) } catch {
      throw KafkaFailure(.unknownTopicOrPartition, error.description)
    }
  }
}

extension KafkaFailure {
  static func namedTwice(_ what: String) -> Self { Self(.invalidRequest, "the request names \(what) twice") }

  static func notAList(_ setting: String) -> Self {
    Self(.invalidConfig, "\(setting.prefix(255)) is not a list, so values cannot be appended or subtracted")
  }

  static func noValue(_ code: KafkaErrorCode, of setting: String) -> Self {
    Self(code, "\(setting.prefix(255)) is null: give a value, or leave the setting out")
  }
}

extension Array where Element: ExplainedResult {
  mutating func take(_ outcomes: [Result<Void, KafkaFailure>]) {
    for (index, outcome) in outcomes.enumerated() {
      if case .failure(let failure) = outcome { self[index].refuse(failure) }
    }
  }
}
