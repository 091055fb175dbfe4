import Authorization
import Broker
import CommitLog
import KafkaProtocol

extension AuthorizedOperations {
  static func onCluster(for caller: Caller, _ broker: Broker) -> Self {
    let ofEveryClient: Self = [.describe, .describeConfigs, .idempotentWrite]
    // Before there are ACLs, users and quotas, nothing else can be done to the cluster over this protocol.
    guard broker.catalog.clusterVersion >= .version3 else { return ofEveryClient }
    return ofEveryClient.union(
      Self(.create, .alter, .alterConfigs, .clusterAction) { broker.gate.allows(.admin, $0, on: .cluster, to: caller) })
  }

  static func onGroup(_ name: String, for caller: Caller, _ broker: Broker) -> Self {
    func isAllowed(_ operation: ACL.Operation) -> Bool {
      broker.gate.allows(.consume, operation, on: .group(name), to: caller)
    }
    let ofMembers = Self(.read, .describe, .delete, where: isAllowed)
    // Groups have no settings, but ACLs can give the rights to them.
    guard broker.catalog.clusterVersion >= .version3 else { return ofMembers }
    return ofMembers.union(Self(.describeConfigs, .alterConfigs, where: isAllowed))
  }

  static func onTopic(_ name: String, for caller: Caller, _ gate: Gate) -> Self {
    Self(.read, .write, .create, .delete, .alter, .describe, .describeConfigs, .alterConfigs) { operation in
      switch operation {
      case .read: gate.allows(.consume, on: .topic(name), to: caller)
      case .write: gate.allows(.produce, on: .topic(name), to: caller)
      case .describe, .describeConfigs: gate.shows(.topic(name), to: caller, operation: operation)
      default: gate.allows(.admin, operation, on: .topic(name), to: caller)
      }
    }
  }

  private init(_ operations: ACL.Operation..., where isAllowed: (ACL.Operation) -> Bool) {
    self.init(rawValue: operations.filter(isAllowed).reduce(0) { $0 | 1 << Int32($1.rawValue) })
  }
}
