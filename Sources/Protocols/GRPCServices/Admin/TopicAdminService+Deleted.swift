import Broker
import LogFormat
import ProgLogAPI
import RPCServer
import ReplicaInterface
import ReplicatedState
import SwiftProtobuf

/// The methods for topics that were deleted and can still be restored.
extension TopicAdminService {
  @Sendable func listDeleted(_ request: Proglog_Admin_V1_ListDeletedTopicsRequest, _ call: RPCCall) {
    admin.deletedTopics(for: call.caller) { result in
      answer(call) { () throws(RPCStatus) in
        var response = Proglog_Admin_V1_ListDeletedTopicsResponse()
        response.topics = try result.mapError { RPCStatus($0) }.get().map(message)
        return response
      }
    }
  }

  private func message(ofDeleted topic: Topic) -> Proglog_Admin_V1_DeletedTopic {
    var message = Proglog_Admin_V1_DeletedTopic()
    (message.name, message.id) = (topic.name.rawValue, "\(topic.id)")
    message.partitions = UInt32(topic.partitions.count)
    guard let deletedAt = topic.deletedAt else { return message }
    message.deletedMilliseconds = deletedAt.milliseconds
    let date = broker.cluster.nodeStatus.retention.ages?.date(of: deletedAt) ?? deletedAt
    message.remainingMilliseconds = UInt64(
      clamping: date.advanced(by: undeleteWindow).milliseconds - broker.environment.time.milliseconds)
    return message
  }

  @Sendable func undelete(_ request: Proglog_Admin_V1_UndeleteTopicRequest, _ call: RPCCall) throws(RPCStatus) {
    let name = try TopicName(field: request.name)
    let newName = request.newName.isEmpty ? name : try TopicName(field: request.newName)
    let id = request.id.isEmpty ? nil : try TopicID(field: request.id)
    admin.undelete(name, id: id, as: newName, for: call.caller) { result in
      answer(call) { () throws(RPCStatus) in
        var response = Proglog_Admin_V1_UndeleteTopicResponse()
        response.topic = try message(for: newName, after: result, call)
        return response
      }
    }
  }

  @Sendable func purge(_ request: Proglog_Admin_V1_PurgeTopicRequest, _ call: RPCCall) throws(RPCStatus) {
    let name = try permittedName(request.name, to: [.deleteTopic], call)
    do throws(TopicRefusal) { try admin.checkDeletable(name) } catch { throw RPCStatus(error) }
    admin.purge(name, id: try TopicID(field: request.id), for: call.caller) { result in
      answer(call) { () throws(RPCStatus) in
        try result.mapError { RPCStatus($0) }.get()
        return Proglog_Admin_V1_PurgeTopicResponse()
      }
    }
  }
}

extension TopicID {
  init(field text: String) throws(RPCStatus) {
    guard let id = TopicID(text) else {
      throw RPCStatus(
        .invalidArgument,
        "id: \"\(text.prefix(64))\" is not a topic's id; use the 32 hexadecimal digits that ListTopics shows")
    }
    self = id
  }
}
