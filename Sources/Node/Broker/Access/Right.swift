package import Authorization
import LogFormat
package import ReplicatedState

/// Something that a caller may be allowed to do, whichever protocol it uses. docs/reference/rights.md is generated from the rules here.
package enum Right: CaseIterable, Sendable {
  case writeTopic
  case readTopic
  case seeTopic
  case seeOffsets
  case seeEpochs
  case seeTopicSettings
  case createTopic
  case createTopicOnFirstUse
  case addPartitions
  case changeTopicSettings
  case deleteRecords
  case deleteTopic
  case undeleteTopic
  case placeTopic

  case useGroup
  case seeGroup
  case deleteGroup
  case resetQueue
  case seeGroupSettings
  case changeGroupSettings
  case findGroupCoordinator

  case useTransactionalID
  case seeTransactionalID
  case findTransactionCoordinator

  case produceIdempotently
  case seeReplicas
  case seeBrokerSettings
  case monitorCluster
  case seeQuotas
  case changeQuotas
  case abortTransactions
  case administerCluster
  case joinCluster
  case seeFiles

  /// The rule is satisfied if the policy file or an ACL allows, and neither denies.
  package struct Rule: Sendable {
    package var resource: ACL.ResourceType
    /// Any of these in the policy file will do.
    package var actions: FileActions
    /// A denial is counted as one of this kind, and its message names this kind's action.
    package var kind: RequestKind
    package var operation: ACL.Operation
    package var alternative: ACLAlternative?

    package init(
      _ resource: ACL.ResourceType, _ operation: ACL.Operation, or alternative: ACLAlternative? = nil,
      file kind: RequestKind, also others: FileActions = []
    ) {
      self.resource = resource
      self.operation = operation
      self.alternative = alternative
      self.kind = kind
      actions = FileActions(kind).union(others)
    }
  }

  package struct FileActions: OptionSet, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package static var produce: Self { Self(rawValue: 1) }
    package static var consume: Self { Self(rawValue: 2) }
    package static var admin: Self { Self(rawValue: 4) }
    /// `monitor` on the resource, or on `*`.
    package static var monitor: Self { Self(rawValue: 8) }
    /// Any line for the subject. The file has no action for these requests, and its users have always been able to make them.
    package static var anyLine: Self { Self(rawValue: 16) }
    package static var any: Self { [.produce, .consume, .admin, .monitor] }

    init(_ kind: RequestKind) { self = kind == .produce ? .produce : kind == .consume ? .consume : .admin }
  }

  /// Another ACL that Kafka accepts, even where the operation on the resource itself is denied.
  package enum ACLAlternative: Sendable {
    case onCluster(ACL.Operation)
    case writeToAnyTopic
    /// Only Alter on the cluster counts, and ACLs of the resource do not.
    case onlyAlterCluster
  }

  /// `useTransactionalID` gives "use transactional ID".
  package var title: String {
    "\(self)".map { $0.isUppercase ? " \($0.lowercased())" : "\($0)" }.joined().replacing(" i d", with: " ID")
  }

  package var rule: Rule {
    switch self {
    case .writeTopic: Rule(.topic, .write, file: .produce)
    case .readTopic: Rule(.topic, .read, file: .consume)
    case .seeTopic: Rule(.topic, .describe, file: .consume, also: .any)
    case .seeOffsets: Rule(.topic, .describe, file: .consume, also: .monitor)
    case .seeEpochs: Rule(.topic, .describe, or: .onCluster(.clusterAction), file: .consume, also: .monitor)
    case .seeTopicSettings: Rule(.topic, .describeConfigs, file: .consume, also: .any)
    case .createTopic: Rule(.topic, .create, or: .onCluster(.create), file: .admin)
    case .createTopicOnFirstUse: Rule(.topic, .create, or: .onCluster(.create), file: .produce)
    case .addPartitions: Rule(.topic, .alter, file: .admin)
    case .changeTopicSettings: Rule(.topic, .alterConfigs, file: .admin)
    case .deleteRecords, .undeleteTopic: Rule(.topic, .delete, file: .admin)
    case .deleteTopic: Rule(.topic, .delete, or: .onCluster(.delete), file: .admin)
    case .placeTopic: Rule(.topic, .alter, or: .onlyAlterCluster, file: .admin)
    case .useGroup: Rule(.group, .read, file: .consume)
    case .seeGroup: Rule(.group, .describe, file: .consume, also: [.admin, .monitor])
    case .deleteGroup: Rule(.group, .delete, file: .admin)
    // Kafka asks only for Read. But a reset drops jobs as a purge does, which a read-only rule must not allow.
    case .resetQueue: Rule(.group, .read, file: .admin)
    case .seeGroupSettings: Rule(.group, .describeConfigs, file: .consume, also: [.admin, .monitor])
    case .changeGroupSettings: Rule(.group, .alterConfigs, file: .admin)
    case .findGroupCoordinator: Rule(.group, .describe, file: .consume, also: .anyLine)
    case .useTransactionalID: Rule(.transactionalID, .write, file: .produce)
    case .seeTransactionalID: Rule(.transactionalID, .describe, file: .produce, also: .any)
    case .findTransactionCoordinator: Rule(.transactionalID, .describe, file: .produce, also: .anyLine)
    case .produceIdempotently: Rule(.cluster, .idempotentWrite, or: .writeToAnyTopic, file: .admin, also: .anyLine)
    case .seeReplicas: Rule(.cluster, .describe, file: .status, also: .anyLine)
    case .seeBrokerSettings: Rule(.cluster, .describeConfigs, file: .status, also: .anyLine)
    case .monitorCluster: Rule(.cluster, .describe, file: .status, also: .monitor)
    case .seeQuotas: Rule(.cluster, .describeConfigs, file: .status, also: .monitor)
    case .changeQuotas: Rule(.cluster, .alterConfigs, file: .admin)
    case .abortTransactions: Rule(.cluster, .alter, or: .onCluster(.clusterAction), file: .admin)
    case .administerCluster: Rule(.cluster, .alter, file: .admin)
    case .joinCluster: Rule(.cluster, .alter, file: .join)
    case .seeFiles: Rule(.cluster, .describe, file: .files, also: .monitor)
    }
  }

  /// The right that a gRPC method or an HTTP route of this kind needs before its handler runs; nil: none.
  package init?(_ kind: RequestKind) {
    switch kind {
    case .produce: self = .writeTopic
    case .consume: self = .readTopic
    case .status: self = .monitorCluster
    case .admin: self = .administerCluster
    case .join: self = .joinCluster
    case .files: self = .seeFiles
    case .servers, .health, .reflection, .topic: return nil
    }
  }
}

extension Right.Rule {
  /// The rule for one of Kafka's operations, as answers list those that a caller is authorized for (KIP-430).
  init(listing operation: ACL.Operation, on resource: ACL.ResourceType) {
    switch (resource, operation) {
    case (.topic, .read), (.group, .read): self.init(resource, operation, file: .consume)
    case (.topic, .write): self.init(resource, operation, file: .produce)
    case (.topic, .describe), (.topic, .describeConfigs): self.init(resource, operation, file: .consume, also: .any)
    case (.group, .describe): self = Right.seeGroup.rule
    case (.group, .describeConfigs): self = Right.seeGroupSettings.rule
    case (.cluster, .describe), (.cluster, .describeConfigs), (.cluster, .idempotentWrite):
      self.init(resource, operation, file: .admin, also: .anyLine)
    default: self.init(resource, operation, file: .admin)
    }
  }
}
