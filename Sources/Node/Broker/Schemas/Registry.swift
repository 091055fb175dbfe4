import Authorization
import Basics
import ConfigFiles
import CoreMetrics
import LogFormat
import NIOCore
import PlantedFaults
package import RegistryCore
import ReplicaInterface
package import ReplicatedState
import Synchronization

/// The shell of the schema registry. Any member answers what changes nothing.
package final class Registry: Sendable {
  package enum Outcome: Sendable {
    case answered(RegistryAnswer)
    /// The request changes something, and this node does not lead.
    case needsLeader(BrokerError)
  }

  /// One request, until it is answered.
  private struct Call {
    let request: RegistryRequest
    let caller: Caller
    let began: NIODeadline
    let completion: (Outcome) -> Void

    func refuse(_ code: RegistryRefusal.Code, _ message: String) {
      completion(.answered(RegistryAnswer(RegistryRefusal(code, message))))
    }
  }

  /// An election with the default timeout ends within this time.
  private static let leaderWait = TimeAmount.seconds(3)
  private static let leaderCheckInterval = TimeAmount.milliseconds(50)
  /// A change is reviewed anew for this long while others change its subject. Clients wait 30 s or more.
  private static let contentionWait = TimeAmount.seconds(20)
  private static let contentionInterval = TimeAmount.milliseconds(5)

  /// In bytes. A certificate's subject can be longer, and then stands for its team by its beginning.
  private static let longestTeam = 256

  private let catalog: Catalog
  private let cluster: any ClusterControl
  private let longWork: LongWork
  private let cache: SchemaCache
  /// The committed table, for other threads.
  private let published = Mutex(SchemaTable())
  /// The schemas and rights that were committed before a restart, until a leader confirms this node's tables.
  private let recalled = Mutex<(schemas: SchemaTable, rights: PublishedAccess)?>(nil)
  private let isConfirmed = Atomic(false)

  init(catalog: Catalog, cluster: any ClusterControl, longWork: LongWork, cache: SchemaCache) {
    self.catalog = catalog
    self.cluster = cluster
    self.longWork = longWork
    self.cache = cache
    catalog.log.observe(SchemaTable.self) { [weak self] table in
      if let table { self?.publish(table) }
    }
  }

  private var log: any ReplicatedLog { catalog.log }

  /// Serves these schemas by their IDs until a leader is known. Call it on the event loop.
  package func recall(_ schemas: SchemaTable, _ access: AccessTable) {
    guard !isConfirmed.load(ordering: .relaxed) else { return }
    let rights = PublishedAccess()
    rights.replace(with: access)
    recalled.withLock { $0 = (schemas, rights) }
  }

  private func publish(_ table: SchemaTable) {
    isConfirmed.store(true, ordering: .relaxed)
    recalled.withLock { $0 = nil }
    let old = published.withLock { exchange(&$0, with: table) }.bytesByTeam
    for team in Set(old.keys).union(table.bytesByTeam.keys) {
      let used = table.bytesByTeam[team]
      let dimensions = [("team", team.isEmpty ? "anonymous" : team)]
      for (gauge, bytes) in [
        (Gauge(label: "proglog_schema_bytes", dimensions: dimensions), used),
        (
          Gauge(label: "proglog_schema_share_bytes", dimensions: dimensions),
          used.map { _ in table.shareBytes(of: team) }
        ),
      ] {
        if let bytes { gauge.record(bytes) } else { gauge.destroy() }
      }
    }
  }

  /// Serves a small schema by its ID, on any thread. Returns nil for everything else.
  package func knownAnswer(to request: RegistryRequest, for caller: Caller) -> RegistryAnswer? {
    guard request.isAboutKnownSchema, !log.isRemoved else { return nil }
    let view = view(of: published.withLock { $0 }, for: caller)
    guard view.isQuick(request), case .answer(let answer) = view.review(request) else { return nil }
    return answer
  }

  /// Call it on the event loop.
  package func serve(_ request: RegistryRequest, for caller: Caller, completion: @escaping (Outcome) -> Void) {
    let call = Call(request: request, caller: caller, began: log.environment.now, completion: completion)
    guard !log.isRemoved else { return call.refuse(.unavailable, EndUnconfirmed.notMember.description) }
    // An ID needs no lease: its schema never changes, and consumers must be able to decode the records that they have.
    guard request.isAboutKnownSchema,
      let table = log.committed(SchemaTable.self) ?? recalled.withLock({ $0?.schemas })
    else { return confirm(call) }
    review(call, in: table) { [self] review in
      guard case .answer(let answer) = review, answer.status == 200 || PlantedSchemaFault.unconfirmedMiss.isPlanted
      else { return confirm(call) }
      completion(.answered(answer))
    }
  }

  /// Goes on with a table that has every registration that was answered before.
  private func confirm(_ call: Call) {
    catalog.confirmation.confirm(for: call.caller) { [self] error in
      guard error == nil, catalog.gate.knowsRights(of: call.caller), let table = log.committed(SchemaTable.self) else {
        return retry(call, in: Self.leaderCheckInterval, within: Self.leaderWait, "\(error ?? .unconfirmed(.noLeader))")
      }
      review(call, in: table) { [self] review in
        switch review {
        case .answer(let answer): call.completion(.answered(answer))
        case .change(let intent): propose(intent, call)
        }
      }
    }
  }

  private func retry(_ call: Call, in delay: TimeAmount, within limit: TimeAmount, _ cause: String) {
    guard log.environment.now < call.began + limit else { return call.refuse(.unavailable, cause) }
    log.environment.eventLoop.assumeIsolated().scheduleTask(in: delay) { self.confirm(call) }
  }

  private func review(_ call: Call, in table: SchemaTable, _ next: @escaping (RegistryView.Review) -> Void) {
    let view = view(of: table, for: call)
    longWork.request(of: call.caller).compute(
      rows: view.isQuick(call.request) ? 1 : .max, { [request = call.request] in view.review(request) }, then: next)
  }

  private func propose(_ intent: RegistryView.Intent, _ call: Call) {
    // The proposal may answer callers, and what they do then must come before the plan.
    log.proposeTurn()
    guard log.termAsLeader != nil else {
      return call.completion(
        .needsLeader(catalog.gate.tailor(.notWritten(log.refusalToProduce ?? .notReady), to: call.caller)))
    }
    // A refusal by changes that are not committed yet is not final either.
    guard let plan = try? log.proposed(SchemaTable.self).flatMap({ try view(of: $0, for: call).plan(intent) }) else {
      return retry(
        call, in: Self.contentionInterval, within: Self.contentionWait, "the subject keeps changing: try again")
    }
    log.submit(.table(SchemaChanges(plan.changes))) { [gate = catalog.gate] result in
      var error: BrokerError?
      if case .failure(let failure) = result { error = gate.tailor(BrokerError(failure), to: call.caller) }
      gate.audit("change schemas: \(call.request.line)", by: call.caller, refusal: error?.description)
      switch error {
      case nil: call.completion(.answered(plan.answer))
      case .table(let refusal)?: call.refuse(.tooLarge, refusal.description)
      case .notWritten(.transferring)?:
        self.retry(call, in: Self.leaderCheckInterval, within: Self.leaderWait, "the leader is changing: try again")
      case let error?: call.refuse(.unavailable, error.description)
      }
    }
  }

  private func view(of table: SchemaTable, for caller: Caller) -> RegistryView {
    let earlier = recalled.withLock { $0?.rights }
    return RegistryView(table, cache: cache) { [gate = catalog.gate] access, topic in
      switch access {
      case .read: [.readTopic, .writeTopic].contains { gate.allows($0, on: topic, to: caller, recalling: earlier) }
      case .register: gate.allows(.writeTopic, on: topic, to: caller)
      case .configure: gate.allows(.changeTopicSettings, on: topic, to: caller)
      case .administer: gate.allows(.administerCluster, to: caller)
      }
    }
  }

  private func view(of table: SchemaTable, for call: Call) -> RegistryView {
    var view = view(of: table, for: call.caller)
    if catalog.gate.hasAccessRules, let topics = log.topics, let queues = log.committed(QueueTable.self) {
      let routes = DeadLetterRoutes(queues, topics)
      view.readsCopies = { [gate = catalog.gate, caller = call.caller] topic in
        routes.deadLetterTopics(of: topic).contains { gate.allows(.readTopic, on: $0, to: caller) }
      }
    }
    view.hasTopic = { [topics = log.topics] name in topics.map { $0.catalogTopic(named: name) != nil } ?? true }
    guard !call.request.isRead else { return view }
    view.nextIDClear = { [time = log.environment.time, id = cluster.nodeStatus.clusterID ?? ""] in
      SchemaID.drawn(clearOf: $0, at: time, in: id)
    }
    view.hasMirroredTopics = log.proposed(MirrorTable.self)?.topics.isEmpty == false
    view.maximumSchemaBytes = log.batchLimits.maximumBatchBytes
    view.capacityBytes = log.stateBudget?.limit(of: .schemas) ?? view.capacityBytes
    view.topics = log.latestTopics ?? view.topics
    let topic = RegistryView.topic(of: call.request.subject)
    var usage = GroupUsage()
    usage.limits = catalog.gate.limiter?.file.contents ?? usage.limits
    if case .named(let team) = usage.team(of: topic, user: call.caller.user) {
      view.team = team.description.cut(toBytes: Self.longestTeam)
    }
    view.purgeObstacle = { [isHeld = cluster.nodeStatus.retention.isHeld, topics = log.latestTopics] name in
      if isHeld { return "The cluster is on hold, and deletes nothing permanently: 'logctl cluster resume' ends that" }
      if topics?.catalogTopic(named: name).flatMap({ SchemaPolicy($0.settings) }) != nil {
        return "Topic '\(name)' checks its records against this subject: switch that off first"
      }
      guard topics?.deletedTopics.contains(where: { $0.name.rawValue == name }) == true else { return nil }
      return
        "The deleted topic '\(name)' can still be undeleted, and would need these schemas: wait until it is purged, "
        + "or run 'logctl topics delete \(name) --purge'"
    }
    return view
  }
}
