import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func describeShareGroups(_ request: ShareGroupDescribeRequest, _ call: KafkaCall) {
    broker.groups.administer(for: call.caller) { [broker] groups in
      let admin = ShareGroupAdmin(broker.queues, groups)
      call.mapDistinct(request.groups, by: { ExactText($0.value) }) { name -> WantedShareGroup in
        WantedShareGroup(
          name: name.value, members: Result { () throws(BrokerError) in try admin.describe(name.value) },
          operations: request.includesOperations ? .onGroup(name.value, for: call.caller, broker) : .omitted)
      } then: { groups in
        call.answer(ShareGroupDescribeRequest.self, rows: groups.reduce(0) { $0 + $1.rows }) {
          .with { $0.groups = groups.map(\.result) }
        }
      }
    }
  }
}

/// A group of the request, with its members or the reason why the caller does not get them.
private struct WantedShareGroup {
  let name: String
  let members: Result<ShareGroupAdmin.Members, BrokerError>
  let operations: AuthorizedOperations

  var rows: Int { 1 + ((try? members.get())?.rows ?? 0) }

  var result: ShareGroupDescribeRequest.Group {
    var group = ShareGroupDescribeRequest.Group.with { $0.name = name }
    do throws(BrokerError) { group = try members.get().describe() } catch {
      group.refuse(KafkaFailure(ofCoordinator: error))
    }
    if group.error == .none { group.operations = operations }
    return group
  }
}
