import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func describeGroups(_ request: DescribeGroupsRequest, _ call: KafkaCall) {
    readGroups(for: call) { admin in
      call.mapDistinct(request.groups, by: { ExactText($0.value) }, rows: { 1 + $0.members.count }) {
        name -> DescribeGroupsRequest.Group in
        var result = DescribeGroupsRequest.Group.with { $0.name = name.value }
        do throws(BrokerError) {
          let (group, saysNotFound) = (
            try admin.describe(name.value), call.header.version >= DescribeGroupsRequest.firstVersionWithNotFound
          )
          // Tools that are too old for ConsumerGroupDescribe are shown such a group as a classic one.
          if let group, !(group.isAssigned && saysNotFound) {
            result.describe(group)
          } else {
            result.state = "Dead"
            if saysNotFound { (result.error, result.message) = (.groupNotFound, "there is no such classic group") }
          }
          if request.includesOperations { result.operations = .onGroup(name.value, for: call.caller, self.broker) }
        } catch { (result.error, result.state) = (KafkaErrorCode(ofCoordinator: error), "") }
        return result
      } then: { groups in
        call.answer(DescribeGroupsRequest.self, .with { $0.groups = groups })
      }
    }
  }
}

extension DescribeGroupsRequest.Group {
  fileprivate mutating func describe(_ group: GroupDescription) {
    (state, protocolType, protocolName) = (group.state, group.protocolType, group.protocolName)
    members = group.members.map { member in
      .with {
        ($0.id, $0.instance, $0.client, $0.host) = (member.id, member.instance, member.client, member.host)
        ($0.metadata, $0.assignment) = (member.metadata, member.assignment)
      }
    }
  }
}
