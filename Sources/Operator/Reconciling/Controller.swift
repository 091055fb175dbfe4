import CoreMetrics
import KubernetesClient
import Logging
import ServiceLifecycle
import Synchronization
import Telemetry
import Tracing

/// Watches ProgLogs and what belongs to them, and reconciles each when something about it changes.
final class Controller: Service {
  /// ProgLogs that are worked on at once. A pass mostly waits for the API server.
  static let workers = 4
  /// Every ProgLog is planned anew this often, against whatever was missed. A converged one causes no request by it.
  static let resyncInterval = Duration.seconds(600)

  private let namespaces: [String]
  private let informers: [Informer]
  private let queue: WorkQueue<ObjectKey>
  private let reconciler: Reconciler
  private let metrics: ControllerMetrics
  private let logger: Logger
  private let gate: @Sendable () async throws -> Void
  private let passes = Atomic<UInt64>(0)

  /// - Parameters:
  ///   - capabilities: what the API server can do, as far as is known now; what it can do when this is called is watched.
  ///   - mirrorClient: nil: ProgLogMirrors are not watched.
  ///   - queueClient: nil: ProgLogQueues are not watched.
  ///   - gate: returns when the workers may begin: until then the caches are filled and nothing is done.
  ///   - source: where an informer of a type in a namespace (nil: all) gets its objects.
  init(
    api: any KubernetesAPI, namespaces: [String], defaults: OperatorDefaults, installation: Installation? = nil,
    isElected: Bool = true,
    events: EventRecorder,
    members: any MemberClient, mirrorClient: (any MirrorClient)? = nil, queueClient: (any QueueClient)? = nil,
    capabilities: @escaping @Sendable () -> Capabilities,
    metricsFactory: any MetricsFactory, logMetrics: LogMetrics = LogMetrics(), logger: Logger, clock: OperatorClock,
    gate: @escaping @Sendable () async throws -> Void = {},
    source: (ResourceType, _ namespace: String?, _ labelSelector: String?) -> any ListWatch
  ) {
    let queue = WorkQueue<ObjectKey>()
    let metrics = ControllerMetrics(controller: "proglog", workers: Self.workers, factory: metricsFactory)
    let expectations = Expectations()
    var informers: [Informer] = []
    let mirrors: [ResourceType] = mirrorClient == nil ? [] : [.progLogMirror]
    let queues: [ResourceType] = queueClient == nil ? [] : [.progLogQueue]
    let byPeople = [ResourceType.progLog] + ResourceType.ofTeams(capabilities()) + mirrors + queues
    for type in byPeople + ResourceType.children(capabilities()) {
      for namespace in namespaces.isEmpty ? [nil] : namespaces.map(Optional.some) {
        let selector = byPeople.contains(type) ? nil : Names.childSelector
        informers.append(
          Informer(
            type, from: source(type, namespace, selector), indexers: ObjectCache.indexers, logger: logger,
            metrics: metricsFactory
          ) {
            expectations.saw($0, of: type)
            for key in Self.subjects(of: $0, type) {
              queue.add(key)
              metrics.added(queue)
            }
          })
      }
    }
    let stores = Dictionary(grouping: informers, by: \.type).mapValues { $0.map(\.store) }
    self.namespaces = namespaces
    self.informers = informers
    self.queue = queue
    self.metrics = metrics
    self.logger = logger
    self.gate = gate
    let observer = Observer(
      api: api, view: ObjectCache(stores: stores, expectations: expectations), members: members,
      adminCertificates: AdminCertificates(), capabilities: capabilities, time: clock.seconds)
    reconciler = Reconciler(
      observer: observer, planner: Planner(defaults: defaults), events: events, metrics: logMetrics,
      installation: installation, isElected: isElected, mirrorClient: mirrorClient, queueClient: queueClient,
      now: clock.text)
  }

  /// The collections that have not been listed yet.
  var unsynced: [String] { informers.filter { !$0.isSynced }.map(\.type.plural) }

  /// Runs until the service group stops: then each worker finishes what it is at.
  func run() async throws {
    await withTaskGroup { group in
      for informer in informers { group.addTask { await informer.run() } }
      group.addTask { await self.resync() }
      await withGracefulShutdownHandler {
        await work()
      } onGracefulShutdown: {
        self.queue.shutDown()
      }
      group.cancelAll()
    }
  }

  /// The ProgLogs that a change may concern: by the labels that the object has and had.
  private static func subjects(of change: ObjectChange, _ type: ResourceType) -> Set<ObjectKey> {
    if type == .progLog { return [change.key] }
    return Set([change.old, change.new].compactMap { $0?.log })
  }

  private func work() async {
    let mayBegin = await cancelWhenGracefulShutdown {
      do {
        for informer in self.informers { try await informer.waitUntilSynced() }
        self.logger.debug("the caches are filled")
        try await self.gate()
        return true
      } catch {
        return false
      }
    }
    guard mayBegin else { return }
    logger.debug("reconciling")
    await withTaskGroup { group in
      group.addTask { await self.queueLogsWithVolumes() }
      await queue.work(Self.workers) { key in
        await withSpan("reconcile", ["k8s.namespace.name": "\(key.namespace)", "proglog.name": "\(key.name)"]) { span in
          span.attributes["proglog.result"] = await self.reconcile(key).rawValue
        }
      }
      group.cancelAll()
    }
  }

  /// No watch reports a log that was deleted before this operator began.
  private func queueLogsWithVolumes() async {
    while !Task.isCancelled {
      do throws(KubernetesError) {
        for key in try await reconciler.findLogsWithVolumes(in: namespaces) { queue.add(key) }
        return
      } catch {
        guard !Task.isCancelled else { return }
        logger.warning("cannot list the kept volumes, and will try again", metadata: ["error": "\(error)"])
      }
      // Ends early on cancellation.
      try? await Task.sleep(for: Reconciler.restInterval)
    }
  }

  private func reconcile(_ key: ObjectKey) async -> ControllerMetrics.Result {
    metrics.started(queue)
    let start = ContinuousClock.now
    var logger = logger
    logger[metadataKey: "proglog"] = "\(key)"
    logger[metadataKey: "reconcile"] = "\(passes.wrappingAdd(1, ordering: .relaxed).newValue)"
    let result = schedule(key, after: await reconciler.reconcile(key, logger: logger), logger: logger)
    queue.finish(key)
    if let next = reconciler.rollouts.next() {
      queue.add(next)
      metrics.added(queue)
    }
    metrics.finished(result, took: start.duration(to: .now))
    return result
  }

  /// Queues the next pass over a log.
  private func schedule(_ key: ObjectKey, after pass: PassResult, logger: Logger) -> ControllerMetrics.Result {
    guard pass.errors.isEmpty else {
      let delay = pass.retry(key, in: queue)
      for error in pass.errors {
        // Kubernetes deletes a namespace's objects in any order, and the ProgLog is about to follow.
        logger.log(
          level: error.isNamespaceTerminating ? .debug : .warning, "reconciling failed and will be retried",
          metadata: ["error": "\(error)", "after": "\(delay)"])
      }
      return .error
    }
    if pass.delay == .zero {
      queue.retry(key)
      return .requeue
    }
    queue.forget(key)
    guard let delay = pass.delay else { return .success }
    queue.add(key, after: delay)
    return .requeueAfter
  }

  private func resync() async {
    guard let stores = reconciler.observer.view.stores[.progLog] else { return }
    while !Task.isCancelled {
      // Ends early on cancellation.
      try? await Task.sleep(for: Self.resyncInterval)
      for store in stores {
        for key in store.keys { queue.add(key) }
      }
    }
  }
}
