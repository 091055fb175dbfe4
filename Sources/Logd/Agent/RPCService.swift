import Basics
import Broker
import CommitLog
import Forwarding
import GRPCServices
import KafkaServer
import LogFormat
import Logging
import NIOCore
import NIOPosix
import Peers
import ProgLogAPI
import ProgLogClient
import RPCServer
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import ServiceLifecycle
import Telemetry
import Transport

/// The RPC port of a node: its gRPC API, and the way of other nodes to it.
struct RPCService: Service {
  /// How long a node that is its cluster's only voter may take until it leads, before it says that it serves: two syncs, on a disk
  /// that may be slow.
  private static let soleVoterTimeout = TimeAmount.seconds(30)
  private static let serviceNames = [
    LogService.name, AdminService.name, TopicService.name, TopicAdminService.name, GroupService.name,
    TransactionService.name, GroupMemberService.name, AccessService.name, MirrorService.name, QueueWorkerService.name,
    QueueAdminService.name, SchemaService.name,
  ]

  let configuration: NodeConfiguration
  let security: NodeSecurity?
  let replica: Replica
  let broker: Broker
  let kafka: KafkaHandlers
  let kafkaAddresses: KafkaAddresses
  let files: NodeFiles
  let mounted: MountedFiles
  let readers: NIOThreadPool
  let peers: NIOLoopBound<PeerHub>
  let forwarding: ForwardingService
  let contact: GossipContact
  let memberConnections: MemberConnections
  /// For the connections of clients; nil: they are served on the replica's loop.
  let ioLoops: (any EventLoopGroup)?
  let keeper: ConnectionKeeper
  let scheduler: FairScheduler
  let board: ListenerBoard
  let tracer: SpanTracer?
  let logger: Logger

  func run() async throws {
    let listener = try await listen()
    do {
      try await cancelWhenGracefulShutdown { try await start { board.post(.rpc, listener.address) } }
    } catch is CancellationError {
      // As asked.
    }
    try? await gracefulShutdown()
    listener.health.shutDown()
    try await listener.server.shutdown(deadline: .now() + TimeAmount(configuration.shutdownTimeout))
  }

  /// A node that needs nobody else serves when it leads. Any other is there for its peers first.
  private func start(announce: () -> Void) async throws {
    let isInCluster = try await replica.eventLoop.submit { replica.nodeStatus.configuration != nil }.get()
    let mayFound = configuration.bootstrap && !isInCluster
    let awaitsOthers = mayFound && !configuration.startJoinAddresses.isEmpty
    if awaitsOthers { announce() }
    let founder = Founder(configuration: configuration, name: replica.peer.id.name, contact: contact, logger: logger)
    try await awaitLeading(founding: mayFound ? try await founder.isFirstStart() : false)
    if !awaitsOthers { announce() }
  }

  private func awaitLeading(founding: Bool) async throws {
    let led = replica.eventLoop.makePromise(of: Void.self)
    try await replica.eventLoop.submit {
      let timer = replica.eventLoop.assumeIsolated().scheduleTask(in: Self.soleVoterTimeout) { led.succeed() }
      func serve() {
        timer.cancel()
        led.succeed()
      }
      let status = replica.nodeStatus
      if founding, status.configuration == nil {
        begin(status.clusterID ?? ClusterID.random(), completion: serve)
      } else if status.configuration?.voters != [replica.peer] || status.raft.lostThrough != nil {
        serve()
      } else {
        replica.whenServing(serve)
      }
    }.get()
    try await led.futureResult.get()
  }

  private func begin(_ clusterID: String, completion: @escaping () -> Void) {
    replica.bootstrap(clusterID: clusterID) { result in
      defer { completion() }
      switch result {
      case .success:
        logger.notice("began a cluster", metadata: ["cluster": "\(clusterID)", "version": "\(replica.clusterVersion)"])
      case .failure(let refusal):
        let why = refusal.message(replica.nodeStatus)
        logger.warning("could not start a cluster", metadata: ["cluster": "\(clusterID)", "why": "\(why)"])
      }
    }
  }

  private var callTracer: RPCTracer? {
    guard let tracer else { return nil }
    return { tracer.follow($0) }
  }

  private struct Listener {
    var server: RPCServer
    var health: HealthService
    var address: HostPort
  }

  private var topicMethods: [RPCMethod] {
    let service = TopicService(broker: broker, pacer: scheduler, tracer: tracer)
    let admin = TopicAdminService(
      broker: broker, retention: configuration.retention,
      undeleteWindow: configuration.files.erasure?.undeleteWindow ?? ErasureSchedule.longestUndeleteWindow)
    let groupService = GroupService(groups: broker.groups, longWork: broker.longWork)
    let transactionService = TransactionService(transactions: broker.transactions, longWork: broker.longWork)
    return service.methods + admin.methods + groupService.methods + transactionService.methods
      + AccessService(admin: broker.accessAdmin, longWork: broker.longWork).methods
      + MirrorService(admin: broker.mirrors).methods
      + GroupMemberService(groups: broker.groups).methods + FileService(files: files).methods + [kafka.forwardingMethod]
  }

  /// Adds what sends a call elsewhere or refuses it: the destination that it names, and the need for a leader.
  private func routed(_ own: [RPCMethod]) -> [RPCMethod] {
    let relay = MemberRelay(
      methods: own, broker: broker, security: configuration.clientSecurity, connections: memberConnections,
      logger: logger)
    let methods = configuration.isForwardingOff ? own : own.map { $0.forwarded(by: forwarding.forwarder, broker) }
    return methods.map { [replica] in $0.addressed(to: replica.peer.id.name, in: { replica.clusterID }, relay: relay) }
      + [relay.method]
  }

  private func listen() async throws -> Listener {
    let service = LogService(
      catalog: broker.catalog, appender: broker.appender, gate: broker.gate,
      servers: { replica.nodeStatus.servers }, pacer: scheduler, tracer: tracer)
    let listeners = configuration.kafkaListeners.map { (ListenerReports.key(of: $0.name), "\($0.security)") }
    let admin = AdminService(
      control: replica, gate: broker.gate, queues: broker.queues, isManaged: configuration.membership == .managed,
      fingerprints: { [security] in security?.tls.fingerprints },
      moreSettings: { [mounted, replica, configuration] in
        var settings = mounted.status.merging(listeners) { $1 }
        if configuration.bootstrap, replica.clusterID == nil { settings[Founding.statusKey] = "true" }
        return settings
      }, nearbyCluster: { [contact] in contact.clusterID },
      rivalry: { [contact, configuration] in configuration.membership == .auto ? contact.problem(in: $0) : nil },
      kafka: { [kafkaAddresses] in (kafkaAddresses.own, kafkaAddresses.silentNodes) })
    let health = HealthService(
      statuses: Dictionary(uniqueKeysWithValues: ([""] + Self.serviceNames).map { ($0, .serving) }))
    guard let descriptors = Base64.decode(FileDescriptors.base64) else {
      preconditionFailure("the generated file descriptors are not Base64: run 'make proto'")
    }
    let reflection = try ReflectionService(
      descriptorSets: [descriptors], services: Self.serviceNames + [HealthService.name])
    let overrides = FileOverrideService(
      mounted: mounted, hasTLS: security != nil, readers: readers, eventLoop: replica.eventLoop, logger: logger)
    let reviewer = RefusalReviewer(broker)
    let ownMethods =
      [
        service.methods, admin.methods, RetentionService(broker: broker, retention: files).methods,
        LimitService(limits: broker.tableLimits).methods, topicMethods, QueueWorkerService(broker: broker).methods,
        QueueAdminService(queues: broker.queues, longWork: broker.longWork).methods, [overrides.method],
        SchemaService(registry: broker.registry).methods,
      ].flatMap(\.self).map(reviewer.reviewing)
    let forwarded = ForwardedCallService(methods: ownMethods, broker: broker, tracer: callTracer, logger: logger)
    try await replica.eventLoop.submit { forwarding.server.value.services[.grpc] = forwarded.serve }.get()
    let methods = routed(ownMethods)
    let router = RPCRouter(methods + health.methods + reflection.methods)
    var limits = RPCServer.Configuration.defaults
    let wanted = HostPort(host: configuration.bindAddress.host, port: configuration.rpcPort)
    limits.listenAddresses = [.init(host: wanted.host, port: wanted.port)]
    // The keeper bounds them, and lets no silent connection keep out one that calls.
    limits.maximumConnections = .max
    limits.connection.promptClientKey = MemberConnections.metadataKey
    // A topic may allow more than the cluster. A copier sends a few MiB of other batches before the largest.
    let topicBytes = replica.batchLimits.maximumRaisedBytes
    limits.largerMessageBytes = [
      "/log.v2.Log/Produce": topicBytes + 1024, "/log.v2.Log/ProduceStream": topicBytes + 1024,
      "/proglog.admin.v1.Mirrors/CopyBatches": replica.batchLimits.maximumCopyBytes + limits.maximumReceiveMessageBytes,
    ]
    // Space for the message around the largest record, and around the records of the largest batch, which take up to twice
    // as many bytes in a message.
    limits.maximumReceiveMessageBytes = max(
      limits.maximumReceiveMessageBytes, configuration.maximumRecordBytes + 1024,
      2 * configuration.maximumBatchBytes + 1024)
    let server = RPCServer(
      configuration: limits, router: router, authenticator: security?.tokens?.authenticator,
      preparer: reviewer.preparer, interceptors: broker.gate.interceptors, memoryMeter: broker.gate.memory.rpcMeter,
      pacer: scheduler,
      observer: RPCMetrics(methods: methods), tracer: callTracer, eventLoopGroup: replica.eventLoop,
      handlerLoop: replica.eventLoop, logger: logger)
    do {
      let multiplexer = PortMultiplexer(
        peers: peers, forwarding: forwarding, keeper: keeper, scheduler: scheduler, security: security,
        ioLoops: ioLoops, logger: logger)
      let bound = try await server.start(onAccept: multiplexer.accept, onListen: { try keeper.pace($0, of: .rpc) })
      // With port 0 it is known only now. No call can come before, since the port is told to nobody.
      let address = HostPort(host: wanted.host, port: bound.first?.port ?? wanted.port)
      let advertised =
        configuration.advertiseRPCAddress ?? HostPort(host: configuration.advertisedHost, port: address.port)
      try await replica.eventLoop.submit { replica.begin(address: advertised.description, transport: peers.value) }
        .get()
      return Listener(server: server, health: health, address: address)
    } catch let error as IOError {
      throw ListenError(what: "gRPC API", address: wanted, setting: .rpcPort, code: error.errnoCode)
    }
  }
}
