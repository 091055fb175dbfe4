package import GroupProtocols
package import Logging
package import NIOCore
package import ReplicaInterface
import ReplicatedState

/// Every rule that does not depend on the protocol. A handler decodes a request, calls this, and encodes the answer.
///
/// Make and call it on the environment's event loop; completions run there.
package final class Broker: Sendable {
  package let environment: any NodeEnvironment
  package let cluster: any ClusterControl
  package let gate: Gate
  package let longWork: LongWork
  package let catalog: Catalog
  package let backlogReaders: NIOLoopBound<BacklogReaders>
  package let groups: Groups
  package let transactions: Transactions
  package let topicAdmin: TopicAdmin
  package let accessAdmin: AccessAdmin
  package let diskUsage: DiskUsage
  package let appender: Appender
  package let conditionalAppender: ConditionalAppender
  package let queues: Queues
  package let registry: Registry
  package let tableLimits: TableLimits
  package let mirrors: MirrorAdmin

  /// - Parameter autoCreation: nil: a topic that a client names first is an error.
  package init(
    log: any ReplicatedLog, cluster: any ClusterControl, gate: Gate, scheduler: any StepScheduler,
    autoCreation: TopicAutoCreator.Settings? = nil, groupTiming: GroupTiming = GroupTiming(), logger: Logger
  ) {
    environment = log.environment
    self.cluster = cluster
    self.gate = gate
    longWork = LongWork(environment: log.environment, scheduler: scheduler, logger: logger)
    catalog = Catalog(log: log, gate: gate)
    backlogReaders = NIOLoopBound(
      BacklogReaders(environment: log.environment, share: gate.memoryShare), eventLoop: log.environment.eventLoop)
    groups = Groups(
      log: log, cluster: cluster, gate: gate, catalog: catalog, scheduler: scheduler, timing: groupTiming,
      logger: logger)
    transactions = Transactions(log: log, gate: gate, catalog: catalog, groups: groups)
    topicAdmin = TopicAdmin(catalog: catalog, longWork: longWork, autoCreation: autoCreation, logger: logger)
    accessAdmin = AccessAdmin(catalog: catalog, longWork: longWork)
    log.observe(AccessTable.self) { gate.publish($0) }
    diskUsage = DiskUsage(log: log)
    appender = Appender(catalog: catalog, topicAdmin: topicAdmin, logger: logger)
    registry = Registry(catalog: catalog, cluster: cluster, longWork: longWork, cache: catalog.schemaCache)
    conditionalAppender = ConditionalAppender(
      catalog: catalog, topicAdmin: topicAdmin, groups: groups, appender: appender)
    queues = Queues(groups: groups, appender: conditionalAppender, topicAdmin: topicAdmin, logger: logger)
    tableLimits = TableLimits(queues: queues)
    mirrors = MirrorAdmin(catalog: catalog, groups: groups, queues: queues)
  }
}
