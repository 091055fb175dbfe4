import Broker
import KafkaProtocol

extension KafkaHandlers {
  func listGroups(_ request: ListGroupsRequest, _ call: KafkaCall) {
    broker.groups.administer(for: call.caller) { admin in
      var response = ListGroupsRequest.Response()
      do throws(BrokerError) {
        let groups = try admin.list()
        if request.types.admits("classic") {
          response.groups = groups.filter { request.states.admits($0.state) }.map { group in
            .with { ($0.name, $0.protocolType, $0.state) = (group.name, group.protocolType, group.state) }
          }
        }
      } catch { response.error = KafkaErrorCode(ofList: error) }
      call.answer(ListGroupsRequest.self, response)
    }
  }
}
