import KafkaProtocol
import NIOCore

/// The route and the handler of each request. ``KafkaAPI`` has its versions, which clients need too.
enum RequestTable {
  typealias Handler<Request> = @Sendable (KafkaHandlers, Request, KafkaCall) -> Void

  struct Row: Sendable {
    let route: KafkaRoute
    /// Decodes a request's body and calls its handler.
    let serve: @Sendable (KafkaHandlers, KafkaCall, ByteBuffer) throws(MalformedFields) -> Void
  }

  static subscript(api: KafkaAPI) -> Row {
    guard let row = rows[Int(api.rawValue)] else { preconditionFailure("\(api.name) has no row") }
    return row
  }

  /// The rows by Kafka's numbers. They are made once, so that a request allocates no closure.
  private static let rows: [Row?] = (0...(KafkaAPI.allCases.map(\.rawValue).max() ?? 0)).map {
    KafkaAPI(rawValue: $0).map(makeRow)
  }

  private static func makeRow(for api: KafkaAPI) -> Row {
    func row<Request: KafkaRequest>(_ route: KafkaRoute, _ handler: @escaping Handler<Request>) -> Row {
      precondition(Request.api == api, "\(api.name) has the handler of \(Request.api.name)")
      return Row(route: route) { handlers, call, body throws(MalformedFields) in
        try handlers.decode(body, of: call, for: handler)
      }
    }
    return switch api {
    case .apiVersions:
      Row(route: .always) { handlers, call, body throws(MalformedFields) in
        handlers.listVersions(try? ApiVersionsRequest(decoding: body, version: call.header.version), call)
      }
    case .saslHandshake: row(.always) { $0.beginLogin($1, $2) }
    case .saslAuthenticate: row(.always) { $0.authenticate($1, $2) }
    case .metadata: row(.afterElectionOrError) { $0.describeTopics($1, $2) }
    case .describeTopicPartitions: row(.afterElection) { $0.describeTopicPartitions($1, $2) }
    case .describeCluster: row(.afterElection) { $0.describeCluster($1, $2) }
    case .updateFeatures: row(.afterElection) { $0.updateFeatures($1, $2) }
    case .produce: row(.always) { $0.produce($1, $2) }
    case .fetch: row(.local) { $0.fetch($1, $2) }
    case .shareFetch: row(.local) { $0.shareFetch($1, $2) }
    case .shareAcknowledge: row(.local) { $0.shareAcknowledge($1, $2) }
    case .listOffsets: row(.local) { $0.listOffsets($1, $2) }
    case .offsetForLeaderEpoch: row(.local) { $0.findEpochEnds($1, $2) }
    case .findCoordinator: row(.afterElectionOrError) { $0.findCoordinators($1, $2) }
    case .joinGroup: row(.local) { $0.joinGroup($1, $2) }
    case .syncGroup: row(.local) { $0.syncGroup($1, $2) }
    case .heartbeat: row(.local) { $0.heartbeat($1, $2) }
    case .leaveGroup: row(.local) { $0.leaveGroup($1, $2) }
    case .offsetCommit: row(.local) { $0.commitOffsets($1, $2) }
    case .offsetFetch: row(.local) { $0.fetchOffsets($1, $2) }
    case .offsetDelete: row(.local) { $0.deleteOffsets($1, $2) }
    case .listGroups: row(.afterElectionOrError) { $0.listGroups($1, $2) }
    case .describeGroups: row(.local) { $0.describeGroups($1, $2) }
    case .deleteGroups: row(.local) { $0.deleteGroups($1, $2) }
    case .createTopics: row(.leader) { $0.createTopics($1, $2) }
    case .deleteTopics: row(.leader) { $0.deleteTopics($1, $2) }
    case .deleteRecords: row(.leader) { $0.deleteRecords($1, $2) }
    case .createPartitions: row(.leader) { $0.createPartitions($1, $2) }
    case .describeConfigs: row(.afterElection) { $0.describeConfigs($1, $2) }
    case .alterConfigs: row(.leader) { $0.replaceConfigs($1, $2) }
    case .incrementalAlterConfigs: row(.leader) { $0.alterConfigs($1, $2) }
    case .alterPartitionReassignments: row(.leader) { $0.alterReassignments($1, $2) }
    case .listPartitionReassignments: row(.afterElection) { $0.listReassignments($1, $2) }
    case .electLeaders: row(.afterElection) { $0.electLeaders($1, $2) }
    case .describeLogDirs: row(.afterElection) { $0.describeLogDirs($1, $2) }
    case .describeQuorum: row(.leader) { $0.describeQuorum($1, $2) }
    case .describeACLs: row(.afterElection) { $0.describeACLs($1, $2) }
    case .createACLs: row(.leader) { $0.createACLs($1, $2) }
    case .deleteACLs: row(.leader) { $0.deleteACLs($1, $2) }
    case .describeUserScramCredentials: row(.afterElection) { $0.describeUsers($1, $2) }
    case .alterUserScramCredentials: row(.leader) { $0.alterUsers($1, $2) }
    case .describeClientQuotas: row(.afterElection) { $0.describeQuotas($1, $2) }
    case .alterClientQuotas: row(.leader) { $0.alterQuotas($1, $2) }
    case .initProducerID: row(.local) { $0.initProducer($1, $2) }
    case .addPartitionsToTxn: row(.local) { $0.addPartitions($1, $2) }
    case .addOffsetsToTxn: row(.local) { $0.addOffsets($1, $2) }
    case .txnOffsetCommit: row(.local) { $0.commitOffsetsInTransaction($1, $2) }
    case .endTxn: row(.local) { $0.endTransaction($1, $2) }
    case .writeTxnMarkers: row(.local) { $0.abortTransactions($1, $2) }
    case .describeProducers: row(.local) { $0.describeProducers($1, $2) }
    case .describeTransactions: row(.local) { $0.describeTransactions($1, $2) }
    case .listTransactions: row(.afterElectionOrError) { $0.listTransactions($1, $2) }
    case .consumerGroupHeartbeat: row(.local) { $0.consumerHeartbeat($1, $2) }
    case .consumerGroupDescribe: row(.local) { $0.describeConsumerGroups($1, $2) }
    case .listConfigResources: row(.afterElection) { $0.listConfigResources($1, $2) }
    case .shareGroupHeartbeat: row(.local) { $0.shareHeartbeat($1, $2) }
    case .shareGroupDescribe: row(.local) { $0.describeShareGroups($1, $2) }
    case .describeShareGroupOffsets: row(.local) { $0.describeShareOffsets($1, $2) }
    case .alterShareGroupOffsets: row(.local) { $0.alterShareOffsets($1, $2) }
    case .deleteShareGroupOffsets: row(.local) { $0.deleteShareOffsets($1, $2) }
    }
  }
}
