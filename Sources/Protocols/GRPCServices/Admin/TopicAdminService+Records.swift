import Broker
import LogFormat
import ProgLogAPI
import RPCServer
import ReplicaInterface
import ReplicatedState

extension TopicAdminService {
  @Sendable func deleteRecords(_ request: Proglog_Admin_V1_DeleteRecordsRequest, _ call: RPCCall) {
    // The offsets are compared with all that was acknowledged.
    broker.catalog.confirmEnd { unconfirmed in
      guard !call.isEnded else { return }
      do throws(RPCStatus) {
        if let unconfirmed { throw RPCStatus(unconfirmed) }
        let name = try permittedName(request.name, to: [.deleteRecords], call)
        let starts = try starts(of: topic(named: name, for: call.caller), after: request)
        admin.deleteRecords(before: starts, for: call.caller) { answer(call, withAltered: name, after: $0) }
      } catch { call.finish(error) }
    }
  }

  private func starts(
    of topic: Topic, after request: Proglog_Admin_V1_DeleteRecordsRequest
  ) throws(RPCStatus) -> [PartitionNumber: Offset] {
    if !request.id.isEmpty, try TopicID(field: request.id) != topic.id {
      throw RPCStatus(.notFound, "topic \(topic.name) was deleted and created again, so no record was deleted")
    }
    guard !request.before.isEmpty else { throw RPCStatus(.invalidArgument, "before: name at least one partition") }
    var starts: [PartitionNumber: Offset] = [:]
    for (index, offset) in request.before {
      let number: PartitionNumber
      do throws(BrokerError) { number = try CatalogTopic(topic).number(at: Int(index)) } catch {
        throw RPCStatus(error)
      }
      guard let extent = admin.deletableExtent(of: broker.catalog.partition(number)) else {
        throw RPCStatus(
          .failedPrecondition,
          "topic \(topic.name) is compacted: delete keys with tombstones, or set its cleanup policy to compact,delete")
      }
      guard offset <= extent.end.rawValue else {
        throw RPCStatus(
          .outOfRange, "before: partition \(index) ends at offset \(extent.end.rawValue), before \(offset)")
      }
      starts[number] = max(extent.start, Offset(offset))
    }
    return starts
  }
}
