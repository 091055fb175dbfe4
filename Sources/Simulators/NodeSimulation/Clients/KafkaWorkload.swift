import KafkaProtocol
import NIOCore

/// A mix of Kafka's clients, drawn from the world's random numbers, and the checks of what they are told.
///
/// If the world has set `TopicProducers.simulatedLimit` when it makes the workload, short-lived producers fill that table.
final class KafkaWorkload: ClientWorkload {
  private static let group = "readers"

  private let context: ClientContext
  private var instances = 0

  init(world: any ClientWorld) { context = ClientContext(world) }

  func start() {
    let client = KafkaClient("setup", context)
    client.create(WorkloadTopic.allCases[...]) { [self] in
      startClients()
      client.close()
    }
  }

  func finish(_ done: @escaping () -> Void) {
    context.finish { [context] in FinalAudit(context, done: done).start() }
  }

  var isHeldUp: Bool { context.progress.isHeldUp }

  var unfinished: String { context.unfinished }

  /// Each run leaves some kinds out, so that the others meet more often.
  private func startClients() {
    let isCrowded = context.isProducerTableSmall
    for _ in 0..<context.random(in: (isCrowded ? 2 : 1)...2) {
      IdempotentProducer(context, lifetime: isCrowded ? 2 : context.pick([5, .max])).start()
    }
    if !context.oneIn(4) { PlainProducer(context).start() }
    for number in 0..<context.pick([0, 1, 1, 2]) { TransactionalProducer(.init("billing-\(number)"), context).start() }
    if context.oneIn(2) { PartitionAdministrator(context).start() }
    if context.oneIn(3) { SettingsAdministrator(context).start() }
    if context.oneIn(3) { TopicRecycler(context).start() }
    if context.oneIn(4) { RacingAppenders(context).start() }
    if context.oneIn(5) { GreedyClient(context).start() }
    let hasOneAddress = !context.world.frontServers.isEmpty
    if hasOneAddress || context.oneIn(2) { BalancedProducer(context).start() }
    if hasOneAddress { FrontProducer(context).start() }
    startMembers(context.pick([0, 0, 1, 2, 3]))
    startOccasionalClients()
    if context.owners.claims.isEmpty || context.oneIn(3) { SoloConsumer(context).start() }
    for _ in 0..<context.pick([0, 2, 3]) { TableReader(context).start() }
    // Readers that come late find their first records in object storage.
    for _ in 0..<(context.world.isTiered ? 3 : 0) {
      context.world.schedule(in: context.milliseconds(2000...6000)) { [context] in
        if !context.isFinishing { SoloConsumer(context).start() }
      }
    }
  }

  private func startOccasionalClients() {
    if context.world.checksAccess { AccessAdministrator(context).start() }
    if context.oneIn(context.world.checksAccess ? 2 : 5) { TableProber(context).start() }
    if context.oneIn(5) { TopicRestorer(context).start() }
    if context.oneIn(4) { MirrorCopier(context).start() }
    if context.oneIn(4) { ThrottledProducer(context).start() }
    guard context.consumerProtocolPercent > 0, !context.owners.claims.isEmpty else { return }
    // One that joins a group at work.
    context.world.schedule(in: context.milliseconds(0...1000)) { [self] in
      if !context.isFinishing { startMembers(1) }
    }
    if context.oneIn(2) { GroupWatcher(group: Self.group, context).start() }
  }

  private func startMembers(_ count: Int) {
    for _ in 0..<count {
      instances += 1
      context.startMember(of: Self.group, instance: context.oneIn(4) ? "static-\(instances)" : nil)
    }
  }
}
