import Authorization
import GroupProtocols
package import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

extension Groups {
  /// A heartbeat of the consumer protocol. A member needs the right to the group, and must be allowed to see the topics that it names.
  ///
  /// - Parameter completion: gets an error if the group cannot be used at all; the group's own refusals are in the response.
  package func heartbeat(
    _ request: ConsumerGroupHeartbeatRequest, version: Int16, for caller: Caller, clientID: String,
    _ completion: @escaping (Result<ConsumerGroupHeartbeatRequest.Response, BrokerError>) -> Void
  ) {
    func refuse(_ error: KafkaErrorCode, _ reason: String) { completion(.success(.init(error, reason))) }
    if let refusal = AssignedGroup.refusal(of: request, version: version) { return completion(.success(refusal)) }
    func withCoordinator(_ next: @escaping () -> Void) {
      open(request.group, for: caller, clientID: clientID) { opened in
        if case .failure(let error) = opened { completion(.failure(error)) } else { next() }
      }
    }
    func send(matching names: [String]) {
      let matches = Set(names.filter { gate.allows(.seeTopic, on: $0, to: caller) })
      coordinator.heartbeat(request, matches: matches, client: GroupClient(caller, id: clientID)) {
        completion(.success($0))
      }
    }
    withCoordinator { [self] in
      if let hidden = request.topics?.first(where: { !gate.allows(.seeTopic, on: $0.value, to: caller) }) {
        return refuse(
          .topicAuthorizationFailed, "not permitted to see topic \(hidden.value.prefix(255).debugDescription)")
      }
      guard let pattern = pattern(after: request), !pattern.isEmpty else { return send(matching: []) }
      coordinator.patterns.topics(matching: pattern, in: log.topics ?? TopicTable()).assumeIsolated().whenComplete {
        result in
        switch result {
        // Leadership may have moved meanwhile.
        case .success(let names): withCoordinator { send(matching: names) }
        case .failure(let invalid as TopicPatterns.Invalid): refuse(.invalidRegularExpression, invalid.reason)
        case .failure: completion(.failure(.notWritten(.shuttingDown)))
        }
      }
    }
  }

  private func pattern(after request: ConsumerGroupHeartbeatRequest) -> String? {
    guard request.epoch > ConsumerGroupHeartbeatRequest.joinEpoch else {
      return request.epoch < 0 ? nil : request.pattern
    }
    return request.pattern ?? coordinator.assigned.groups[request.group]?.members[request.member]?.subscription.pattern
  }
}
