import Authorization
import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension AuthorizedOperations {
  /// As in Kafka, a caller that may not describe the cluster is told of none.
  static func onCluster(for caller: Caller, _ broker: Broker) -> Self {
    guard broker.gate.allows(.seeReplicas, to: caller) else { return [] }
    let operations: [ACL.Operation] = [
      .describe, .describeConfigs, .idempotentWrite, .create, .alter, .alterConfigs, .clusterAction,
    ]
    return Self(broker.gate.authorized(operations, on: .cluster, ACL.clusterName, to: caller))
  }

  static func onGroup(_ name: String, for caller: Caller, _ broker: Broker) -> Self {
    let operations: [ACL.Operation] = [.read, .describe, .delete, .describeConfigs, .alterConfigs]
    return Self(broker.gate.authorized(operations, on: .group, name, to: caller))
  }

  static func onTopic(_ name: String, for caller: Caller, _ gate: Gate) -> Self {
    let operations: [ACL.Operation] = [
      .read, .write, .create, .delete, .alter, .describe, .describeConfigs, .alterConfigs,
    ]
    return Self(gate.authorized(operations, on: .topic, name, to: caller))
  }

  private init(_ operations: [ACL.Operation]) {
    self.init(rawValue: operations.reduce(0) { $0 | 1 << Int32($1.rawValue) })
  }
}
