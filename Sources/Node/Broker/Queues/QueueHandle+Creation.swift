import GroupProtocols
import KafkaProtocol
import ReplicaInterface
import ReplicatedState

package struct QueueCreation: Sendable {
  package var isNew: Bool
  /// It says why the new queue drops its failed jobs, though the caller did not ask for that.
  package var warning: String?
}

extension QueueHandle {
  /// As ``create(topics:edits:completion:)``, but a new queue gets a dead-letter topic, unless the caller has decided on that.
  package func setUp(
    topics: [String], edits: [String: String?], completion: @escaping (Result<QueueCreation, BrokerError>) -> Void
  ) {
    let setting = GroupSetting.deadLetterTopic.rawValue
    var creation = QueueCreation(isNew: !exists)
    var edits = edits
    func finish() { create(topics: topics, edits: edits) { completion($0.map { .failure($0) } ?? .success(creation)) } }
    do throws(BrokerError) {
      // A wrong request must not leave a topic behind.
      let wanted = try settingsOfCreation(topics: topics, edits: edits)
      _ = try declaration()
      guard !exists, edits[setting] == nil, wanted.written[setting] == nil, wanted[.owner] != GroupSettings.redriveOwner
      else { return finish() }
    } catch { return finish() }
    let target = GroupSettings.usualDeadLetterTopic(of: name)
    provideDeadLetterTopic(target, for: topics) { error in
      switch error {
      case nil: edits[setting] = target
      case .notWritten(let cause)?: return completion(.failure(.notWritten(cause)))
      case let error?:
        creation.warning =
          "jobs that fail for good are dropped until you set \(setting), because \(target.debugDescription) cannot take them: \(error)"
      }
      finish()
    }
  }

  private func provideDeadLetterTopic(_ target: String, for sources: [String], completion: @escaping Completion) {
    let topic: TopicName
    do { topic = try TopicName(target) } catch { return completion(.invalidName(error)) }
    guard gate.allows(.writeTopic, on: target, to: caller) else {
      return completion(.invalid("you may not write to it"))
    }
    if queues.catalog.lookUp(target) != nil {
      do throws(BrokerError) { _ = try queues.catalog.deadLetterTopic(named: target, forTopics: sources) } catch {
        return completion(error)
      }
      return completion(nil)
    }
    guard gate.allows(.createTopic, on: target, to: caller) else {
      return completion(.invalid("you may not create it"))
    }
    var settings = TopicSettings()
    settings.written[TopicConfig.Name.takesDeadLetters] = "true"
    queues.topicAdmin.perform(
      .create(topic, id: log.environment.randomTopicID(), partitions: 1, settings: settings), for: caller
    ) { result in
      if case .failure(let error) = result { completion(error) } else { completion(nil) }
    }
  }
}
