import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func describeConsumerGroups(_ request: ConsumerGroupDescribeRequest, _ call: KafkaCall) {
    readGroups(for: call) { admin in
      call.mapDistinct(request.groups, by: { ExactText($0.value) }, rows: { 1 + $0.members.count }) {
        name -> ConsumerGroupDescribeRequest.Group in
        var result = ConsumerGroupDescribeRequest.Group.with { $0.name = name.value }
        do throws(BrokerError) {
          guard !name.value.isEmpty else { throw .coordinator(.emptyGroupName) }
          guard let group = try admin.describeAssigned(name.value) else {
            // Tools then ask by DescribeGroups.
            result.refuse(KafkaFailure(.groupNotFound, "there is no such group of the consumer protocol"))
            return result
          }
          result = group
          if request.includesOperations, group.error == .none {
            result.operations = .onGroup(name.value, for: call.caller, self.broker)
          }
        } catch { result.error = KafkaErrorCode(ofCoordinator: error) }
        return result
      } then: { groups in
        call.answer(ConsumerGroupDescribeRequest.self, .with { $0.groups = groups })
      }
    }
  }
}
