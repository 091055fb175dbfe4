import Basics
import Certificates
import CoreMetrics
import Glibc
import Hummingbird
import Logging
import NIOCore
import NIOPosix
import Peers
import ReplicaInterface
import ServiceLifecycle
import Telemetry
import TraceExport
import Transport
import UnixSignals

/// Every part of a node, in the order in which they start; they stop in the reverse of it.
struct Agent {
  let configuration: NodeConfiguration
  /// nil when tracing is off.
  let traces: SpanExport?
  let logger: Logger
  private let watchdog = StopWatchdog()

  /// The parts bound their own stopping by the shutdown timeout. Those that do not are cancelled this much later.
  private static let cancellationDelay = Duration.seconds(5)
  /// With the default timeout the process then ends after 25 s, within the 30 s that Kubernetes gives a pod.
  private static let exitDelay = Duration.seconds(15)

  init(configuration: NodeConfiguration, traces: SpanExport?, logger: Logger) {
    (self.configuration, self.traces, self.logger) = (configuration, traces, logger)
  }

  /// Runs the node until a signal or a failure ends it.
  func run() async throws {
    try checkHost()
    var limits = PrometheusRegistry.Limits.defaults
    // grpc_server_handled_total has a series for each of some 65 methods and 17 status codes.
    limits.seriesPerFamily = 2_000
    if configuration.maximumMetricSeries == 0 { limits.hiddenLabels = MetricDescriptions.labelsWithNames }
    let metrics = PrometheusRegistry(MetricDescriptions.all + SpanExport.descriptions, limits: limits)
    ProcessMetrics.register(with: metrics)
    MetricsSystem.bootstrap(metrics)
    let health = NodeHealth(now: .now)
    let board = ListenerBoard()
    let reloads = ReloadRequests()
    let group = ServiceGroup(
      configuration: serviceGroup(metrics: metrics, health: health, board: board, reloads: reloads))
    try await withThrowingTaskGroup(of: Void.self) { tasks in
      tasks.addTask { await obeySignals(group: group, health: health, reloads: reloads) }
      tasks.addTask { await announce(board: board, health: health) }
      try await group.run()
      tasks.cancelAll()
    }
    logger.info("stopped")
  }

  /// All listeners share it: what is wrong with it is told once, and not by the one that starts first.
  private func checkHost() throws(ConfigurationError) {
    do { _ = try HostLookup.resolve(configuration.bindAddress) } catch {
      throw ConfigurationError(
        origin: "--\(SettingKey.bindAddress.rawValue)", problem: "\(error)",
        allowed: "name a host or an address of this machine")
    }
  }

  private func serviceGroup(
    metrics: PrometheusRegistry, health: NodeHealth, board: ListenerBoard, reloads: ReloadRequests
  ) -> ServiceGroupConfiguration {
    let memory = MemoryLimit.share(logger: logger)
    let keeper = ConnectionKeeper(
      budget: .claim(for: configuration, logger: logger), memoryBytes: memory.limitBytes,
      balancers: configuration.balancers, logger: logger)
    keeper.registerGauges(with: metrics)
    let router = Router()
    let usage = UsageScrapes()
    OpsAPI(health: health, metrics: metrics, usage: usage).addRoutes(to: router)
    let hosts = OwnHosts(configuration, logger: logger)
    // This port serves no records, and a node on a network cannot know the names by which it is monitored.
    let isMonitored = configuration.serverTLS != nil || !configuration.bindAddress.isLoopback
    let ops = HTTPListener(
      responder: router.buildResponder(), hosts: hosts, checksOnlyBrowsers: isMonitored,
      forbidden: OpsAPI.forbidden, keeper: keeper, port: .ops,
      address: HostPort(host: configuration.bindAddress.host, port: configuration.opsPort),
      what: "ops endpoints", setting: .opsPort, shutdownTimeout: .seconds(1), logger: logger
    ) { board.post(.ops, $0) }
    let node = NodeService(
      configuration: configuration, memory: memory, health: health, board: board,
      reloads: reloads, usage: usage, hosts: hosts,
      keeper: keeper, watchdog: watchdog, tracer: traces?.tracer, logger: logger)
    var group = ServiceGroupConfiguration(
      // Services stop in reverse order: spans of the others are exported last.
      services: (traces.map { [.init(service: watchdog.watching($0))] } ?? []) + [
        .init(service: watchdog.watching(ops)),
        .init(service: node, successTerminationBehavior: .gracefullyShutdownGroup, serviceName: "node"),
      ], logger: logger.quietened())
    group.maximumGracefulShutdownDuration = configuration.shutdownTimeout + Self.cancellationDelay
    return group
  }

  /// SIGTERM and SIGINT are for ``StopSignals``; SIGHUP has certificates, rules and addresses read anew.
  private func obeySignals(group: ServiceGroup, health: NodeHealth, reloads: ReloadRequests) async {
    var stopSignals = StopSignals()
    for await signal in await UnixSignalsSequence(trapping: .sigterm, .sigint, .sighup) {
      if signal == .sighup {
        reloads.request(.asked)
        continue
      }
      switch stopSignals.receive(at: .now) {
      case .drain:
        logger.info(
          "stopping: waiting for in-flight calls; a second signal ends the process immediately",
          metadata: ["signal": "\(signal)", "timeout": "\(configuration.shutdownTimeout)"])
        health.enter(.draining)
        watchdog.start(limit: configuration.shutdownTimeout + Self.exitDelay) { [logger] parts in
          logger.critical(
            "the node did not stop in time: exiting",
            metadata: [
              "waiting_for": "\(parts.joined(separator: ", "))",
              "what_to_do": "check the volume and the kernel's log; the next start recovers the log as after a crash",
            ])
          _exit(EXIT_FAILURE)
        }
        await group.triggerGracefulShutdown()
      case .repetition: logger.debug("ignoring a repeated signal", metadata: ["signal": "\(signal)"])
      case .endAtOnce:
        logger.warning("second signal: exiting immediately", metadata: ["signal": "\(signal)"])
        exit(128 + (signal == .sigterm ? SIGTERM : SIGINT))
      }
    }
  }

  /// Whether the node was started without a cluster, and nothing will give it one.
  private func isWaitingForNobody(_ health: NodeHealth) -> Bool {
    health.cluster.current == .inNoCluster && !configuration.bootstrap && configuration.startJoinAddresses.isEmpty
      && configuration.membership == .auto
  }

  /// Says that the node serves, once all its listeners do.
  private func announce(board: ListenerBoard, health: NodeHealth) async {
    let listeners = ListenerBoard.Listener.allCases.filter { $0 != .kafka || !configuration.kafkaListeners.isEmpty }
      .filter { $0 != .registry || configuration.registryPort != nil }
    guard let addresses = await board.addresses(of: listeners), let rpc = addresses[.rpc], let http = addresses[.http],
      let ops = addresses[.ops], let gossip = addresses[.gossip]
    else { return }
    health.enter(.serving)
    logger.info(
      "serving",
      metadata: [
        "node": "\(health.nodeName ?? configuration.nodeName)",
        "rpc_addr": "\(rpc)", "http_addr": "\(http)", "ops_addr": "\(ops)",
        "gossip_addr": "\(gossip)",
        "data_dir": "\(configuration.dataDirectory)", "version": "\(BuildVersion.description)",
      ])
    guard !isWaitingForNobody(health) else {
      return logger.notice(
        """
        this node is in no cluster and takes no records: start a cluster with 'logd --bootstrap', or join one with \
        'logd --start-join-addrs HOST:PORT'; to try things, use 'logd --dev'
        """)
    }
    guard !configuration.logFormat.usesJSON else { return }
    print(Banner(configuration: configuration, rpc: rpc, http: http, ops: ops, kafka: addresses[.kafka]).text)
    fflush(nil)
  }
}
