import Broker
import KafkaProtocol

extension KafkaHandlers {
  func describeGroups(_ request: DescribeGroupsRequest, _ call: KafkaCall) {
    broker.groups.administer(for: call.caller) { admin in
      let groups = request.groups.distinct(by: \.value).map { name in
        var result = DescribeGroupsRequest.Group.with { $0.name = name.value }
        do throws(BrokerError) {
          if let group = try admin.describe(name.value) { result.describe(group) } else { result.state = "Dead" }
          if request.includesOperations { result.operations = .onGroup(name.value, for: call.caller, self.broker.gate) }
        } catch { (result.error, result.state) = (KafkaErrorCode(ofCoordinator: error), "") }
        return result
      }
      call.answer(DescribeGroupsRequest.self, .with { $0.groups = groups })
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
