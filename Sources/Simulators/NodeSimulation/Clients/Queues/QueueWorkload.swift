import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

/// One queue with its producers and workers of both kinds, and in some runs writers of schemas. There are no other clients, so that a run is short.
final class QueueWorkload: ClientWorkload {
  private let context: ClientContext
  private let history: QueueHistory
  private let client: KafkaClient
  private var plan: QueuePlan { history.plan }

  init(world: any ClientWorld) {
    context = ClientContext(world)
    history = QueueHistory(context)
    client = KafkaClient("setup", context)
    context.codec = context.oneIn(3) ? .gzip : .none
    context.jobKeys = context.pick([[0, 1], [nil, 0, 1, 2, 3, 4]])
  }

  var isHeldUp: Bool { context.progress.isHeldUp }
  var unfinished: String { context.unfinished }

  /// Creates the topics before the faults begin, because that would take up most of a run.
  func prepare(then next: @escaping () -> Void) {
    context.world.note("\(plan)")
    context.isPreparing = true
    context.deletesTopics = !context.world.purgesEarly && context.oneIn(2)
    client.create(plan.topics[...]) { [self] in
      client.create(QueuePlan.results.topic) { [self] in
        createDeadLetterTopic { self.createQueue(then: next) }
      }
    }
  }

  func start() {
    context.isPreparing = false
    if context.oneIn(3) { startSchemaWriters() }
    if context.oneIn(3) { PlainProducer(context).start() } else { IdempotentProducer(context, lifetime: .max).start() }
    if context.deletesTopics {
      let hidesDeadLetters = plan.hasDeadLetters && context.oneIn(3)
      let topic = hidesDeadLetters ? QueuePlan.deadLetters.topic : WorkloadTopic.orders.rawValue
      if let hider = TopicHider(topic, history) {
        context.world.schedule(in: context.milliseconds(0...1000), hider.start)
      }
    } else if context.oneIn(3) {
      TransactionalProducer(.init("billing"), context).start(mayUseVersion2: false)
    }
    // Most of what can go wrong in a queue needs a new leader, which the nemesis does not bring to every short run.
    context.world.schedule(in: context.milliseconds(300...1500)) { [context] in
      if !context.isFinishing, context.oneIn(2) { context.world.replaceLeader() }
    }
  }

  private func startSchemaWriters() {
    let setup = KafkaClient("schema-setup", context)
    var setting = ConfigEntry()
    setting.name = "proglog.schema.check"
    setting.value = context.pick(["id", "content"])
    setup.create(SchemaWriter.topic, settings: [setting]) { [context] in
      let history = SchemaWriter.History()
      for number in 1...3 { SchemaWriter(number, history, context).start() }
      setup.close()
    }
  }

  func finish(_ done: @escaping () -> Void) {
    context.finish { [history] in QueueAudit(history, done: done).start() }
  }

  private func createDeadLetterTopic(then next: @escaping () -> Void) {
    guard plan.hasDeadLetters else { return next() }
    let topic = QueuePlan.deadLetters.topic
    let setting = ConfigEntry.with { ($0.name, $0.value) = (TopicConfig.Name.takesDeadLetters, "true") }
    client.create(topic, settings: [setting]) { [self] in
      client.describeExisting(topic) { [self] found in
        context.topicIDs[topic] = found.id
        next()
      }
    }
  }

  private func createQueue(then next: @escaping () -> Void) {
    client.withLeader { [self] node in
      client.callQueue(at: node) {
        [plan] (_: Broker, queue: QueueHandle, answer: @escaping KafkaClient.BrokerAnswer<Void>) in
        queue.create(topics: plan.topics.map(\.rawValue), edits: plan.edits) {
          answer($0.map { .failure($0) } ?? .success(()))
        }
      } completion: { [self] result in
        guard case .success? = result else { return client.backOff { self.createQueue(then: next) } }
        noteStarts { [self] in
          startWorkers()
          client.close()
          next()
        }
      }
    }
  }

  /// Records that were produced before the queue existed make its start depend on the moment of its creation.
  private func noteStarts(then next: @escaping () -> Void) {
    client.inspectQueues { [self] snapshot in
      for partition in snapshot.report(of: QueuePlan.name)?.partitions ?? [] {
        guard let progress = snapshot.table[QueuePlan.name]?.partitions[partition.number] else { continue }
        let (key, start) = (PartitionKey(partition.name), Int64(progress.next.rawValue - progress.totals.expired))
        history.starts[key] = start
        if !plan.startsAtLatest { context.records.starts(key, at: start) }
      }
      next()
    }
  }

  private func startWorkers() {
    if !context.deletesTopics, context.oneIn(2) { PartitionAdministrator(context, isEager: true).start() }
    // Workers that come late find a backlog, in object storage if there is one.
    let delay = context.milliseconds(context.world.isTiered ? 2000...5000 : 0...context.pick([0, 0, 800]))
    for usesKafka in [true, false] + (context.oneIn(2) ? [context.oneIn(2)] : []) {
      context.world.schedule(in: delay, QueueWorker(history, usesKafka: usesKafka).start)
    }
  }
}
