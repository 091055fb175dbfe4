import Broker
import KafkaProtocol
import ReplicaInterface

extension KafkaHandlers {
  func findCoordinators(_ request: FindCoordinatorRequest, _ call: KafkaCall) {
    let cluster = cluster(for: call)
    guard !hasLostLeader, broker.gate.knowsRights(of: call.caller),
      let leader = cluster.brokers.first(where: { $0.id == cluster.leader })
    else { return findNoCoordinator(request, call) }
    call.work.compactMap(request.keys) { [self] key -> FindCoordinatorRequest.Coordinator? in
      var coordinator = FindCoordinatorRequest.Coordinator()
      coordinator.key = key.value
      guard let kind = FindCoordinatorRequest.Kind(rawValue: request.kind) else {
        (coordinator.error, coordinator.message) = (
          .invalidRequest, "only groups and transactions have coordinators here"
        )
        return coordinator
      }
      let right: Right = kind == .group ? .findGroupCoordinator : .findTransactionCoordinator
      do throws(BrokerError) { try broker.gate.permit(right, on: key.value, to: call.caller) } catch {
        coordinator.error = kind == .group ? .groupAuthorizationFailed : .transactionalIDAuthorizationFailed
        coordinator.message = error.description
        return coordinator
      }
      (coordinator.broker, coordinator.host, coordinator.port) = (leader.id, leader.host, leader.port)
      return coordinator
    } then: { coordinators in
      call.answer(FindCoordinatorRequest.self, .with { $0.coordinators = coordinators })
    }
  }

  private func findNoCoordinator(_ request: FindCoordinatorRequest, _ call: KafkaCall) {
    // librdkafka retries COORDINATOR_NOT_AVAILABLE twice, and then waits for a broker's state to change.
    guard !call.session.workarounds.closesWithoutLeader else { return sendAway(call) }
    reportSendingAway(call.address)
    if FindCoordinatorRequest.Kind(rawValue: request.kind) == .transaction {
      call.session.leaderlessStay.soughtTransactionCoordinator(at: environment.now)
    }
    var response = FindCoordinatorRequest.Response()
    response.coordinators = request.keys.map { key in
      var coordinator = FindCoordinatorRequest.Coordinator()
      coordinator.key = key.value
      coordinator.error = .coordinatorNotAvailable
      coordinator.message = "this node knows of no leader: try again, or ask another member"
      return coordinator
    }
    call.answer(FindCoordinatorRequest.self, response)
  }
}
