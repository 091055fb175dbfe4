import Broker
import GroupProtocols
import KafkaProtocol

extension KafkaHandlers {
  func listGroups(_ request: ListGroupsRequest, _ call: KafkaCall) {
    // A follower's empty list would pass for the cluster's.
    guard !hasLostLeader else {
      return call.answer(ListGroupsRequest.self, .with { $0.error = .coordinatorNotAvailable })
    }
    broker.groups.administer(for: call.caller) { admin in
      ShareGroupAdmin(self.broker.queues, admin).listWithConsumerGroups(as: call.work) { result in
        let rows = ((try? result.get())?.count ?? 0) + request.types.count + request.states.count
        call.answer(ListGroupsRequest.self, rows: rows) {
          let (types, states) = (NameFilter(request.types), NameFilter(request.states))
          var response = ListGroupsRequest.Response()
          do throws(BrokerError) {
            response.groups = try result.get().filter { types.admits($0.type) && states.admits($0.state) }.map {
              group in
              .with {
                ($0.name, $0.protocolType, $0.state, $0.type) = (
                  group.name, group.protocolType, group.state, group.type
                )
              }
            }
          } catch { response.error = KafkaErrorCode(ofList: error) }
          return response
        }
      }
    }
  }
}
