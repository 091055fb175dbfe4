import Archive
import Basics
import BearerTokens
import Broker
import Certificates
import CommitLog
import ConfigFiles
import Forwarding
import GRPCServices
import Gossip
import HTTPAPI
import Hummingbird
import KafkaServer
import LogFormat
import Logging
import NIOCore
import NIOPosix
import Peers
import ProgLogClient
import RPCServer
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import S3
import ServiceLifecycle
import Telemetry
import Transport

/// The node proper: opens the log, then serves it until it is told to stop.
struct NodeService: Service {
  let configuration: NodeConfiguration
  let memory: MemoryShare
  let health: NodeHealth
  let board: ListenerBoard
  let reloads: ReloadRequests
  let usage: UsageScrapes
  let hosts: OwnHosts
  let keeper: ConnectionKeeper
  let watchdog: StopWatchdog
  let tracer: SpanTracer?
  let logger: Logger
  let memberConnections = MemberConnections()

  func run() async throws {
    defer { memberConnections.close() }
    let security = try await NodeSecurity.load(configuration, logger: logger)
    let membership = Membership(configuration: configuration, logger: logger)
    let gossip = try membership.gossipConfiguration()
    Allocator.keepMemoryOfBatches(share: memory)
    let trimmer = Task { try? await HeapTrimmer.run(share: memory) }
    defer { trimmer.cancel() }
    let threads = NodeThreads(
      ioThreads: configuration.ioThreadCount(), memory: memory, turns: LoopTurns(logger: logger))
    do { try await serve(on: threads, security, membership, gossip) } catch {
      try? await threads.shutDown()
      throw error
    }
    try await watchdog.watch("threads") { try await threads.shutDown() }
  }

  private func serve(
    on threads: NodeThreads, _ security: NodeSecurity?, _ membership: Membership, _ gossip: GossipConfiguration
  ) async throws {
    let (loop, readers) = (threads.loop, threads.readers)
    let heartbeat = loop.scheduleRepeatedTask(initialDelay: .zero, delay: .seconds(1)) { [health] _ in
      health.beat(now: .now)
    }
    defer { heartbeat.cancel() }
    let archive = try configuration.files.locateArchive()
    let (log, name) = try await openLog(on: readers)
    let replica = try await startReplica(named: name, log: log, on: threads)
    var gossip = gossip
    gossip.name = MemberName(name)
    gossip.limits.streams = keeper.budget.gossipStreams
    gossip.onListen = { [keeper] in try keeper.pace($0, of: nil) }
    let fileEnvironment = SystemFileEnvironment(log: log, eventLoop: loop, logger: logger)
    let nodeFiles = try await makeFiles(of: replica, environment: fileEnvironment, on: readers)
    let periodicTasks = try await loop.submit {
      replica.startPeriodicTasks(countingEvery: TimeAmount(configuration.retentionInterval))
    }.get()
    defer { for task in periodicTasks { task.cancel() } }

    let addresses = ClientAddresses(path: configuration.clientAddressesFile, ownHost: configuration.advertisedHost)
    let limiter = configuration.limitsFile.map { UsageLimiter(path: $0) }
    let broker = try await makeBroker(replica, security, addresses, limiter, on: threads)
    let forwarding = try await loop.submit {
      ForwardingService(
        broker: broker, tls: security?.tls, scheduler: threads.scheduler,
        electionTimeout: TimeAmount(configuration.electionTimeout), logger: logger)
    }.get()
    let racks = configuration.kafka.racksFile.map(MemberRacks.file)
    let kafkaAddresses = KafkaAddresses(isLearning: true) { racks?.contents.members ?? [:] }
    let kafka = try await makeKafkaPorts(broker, security, forwarding, addresses: kafkaAddresses, on: threads)
    let files = reloaders(addresses, limiter, kafka.handlers, racks, readers: readers)
    for file in files { await file.reloadIfChanged(.poll) }
    hosts.follow([addresses.file] + kafka.handlers.listeners.compactMap(\.addressBook))
    let mounted = try await readers.runIfActive {
      MountedFiles(configuration, security, addresses, limiter, kafka.handlers, racks: racks)
    }
    let http = try await makeHTTPListener(broker, security, forwarding)
    try await SchemaNoteKeeper.start(for: broker.registry, of: replica, logger: logger)
    let registry = try await makeRegistryListener(broker, security, forwarding, kafka.handlers)
    let twins = TwinWatch()
    let contact = GossipContact()
    let rivals = RivalWatch(control: replica, configuration: configuration, contact: contact)
    let peers = try await makePeerHub(replica, log, security, twins, rivals, on: threads)
    let rpc = RPCService(
      configuration: configuration, security: security, replica: replica, broker: broker, kafka: kafka.handlers,
      kafkaAddresses: kafkaAddresses, files: nodeFiles, mounted: mounted, readers: readers, peers: peers,
      forwarding: forwarding, contact: contact,
      memberConnections: memberConnections, ioLoops: threads.ioLoops,
      keeper: keeper, scheduler: threads.scheduler, board: board, tracer: tracer, logger: logger)
    var services: [any Service] = [
      ReplicaService(replica: replica, peers: peers, watchdog: watchdog),
      twins, rivals,
      membership.service(
        control: replica, gossip: gossip, contact: contact, kafkaAddresses: kafkaAddresses, eventLoop: loop
      ) {
        [board, configuration] in board.post(.gossip, HostPort("\($0)") ?? configuration.bindAddress)
      },
      ListenerSurvey(
        control: replica, peers: peers, addresses: kafkaAddresses, calls: configuration.nodeCalls,
        logger: logger),
      forwarding,
      APIService(apis: ([rpc, http, kafka, registry] as [(any Service)?]).compactMap { $0.map(watchdog.watching) }),
    ]
    services.append(try makeJoiner(replica, contact))
    services.append(VersionRaiser(control: replica, calls: configuration.nodeCalls, logger: logger))
    services.append(
      FileReloader(
        security: security, files: files, mounted: mounted, requests: reloads, readers: readers, logger: logger))
    services += metricsServices(broker)
    services.append(HeldSpaceService(broker: broker, erasureDeadline: configuration.files.erasure?.deadline))
    let uploads = OpenConnections()
    services.append(LinkShareService(replica: replica, clients: keeper, uploads: uploads))
    services.append(LeadershipService(replica: replica, timeout: configuration.shutdownTimeout / 2))
    services.append(NodeFilesService(files: nodeFiles, environment: fileEnvironment))
    if let location = archive {
      services.insert(ArchiveService(files: nodeFiles, location: location, connections: uploads), at: 1)
    }
    if let tokens = security?.tokens { services.insert(TokenKeysService(keys: tokens.keys), at: 0) }
    // Stopped from the last to the first: merges end, leadership is handed over, then there are no new calls, then the others are told in gossip,
    // then the archive gets the last records, then there are no more, then the log is closed.
    let watched = services.map(watchdog.watching)
    try await ServiceGroup(configuration: .init(services: watched, logger: logger.quietened())).run()
  }

  private func startReplica(named name: String, log: Log, on threads: NodeThreads) async throws -> Replica {
    let (loop, readers) = (threads.loop, threads.readers)
    return try await loop.submit {
      let replica = try Replica.start(
        name: NodeID(name), log: log, configuration: configuration.replica(within: memory),
        environment: SystemEnvironment(eventLoop: loop, readers: readers, workers: threads.workers),
        metrics: ReplicaMetrics(),
        health: health.cluster, spanBuffer: tracer?.buffer,
        logger: logger)
      replica.tell(settings: SharedSettings(configuration))
      return replica
    }.get()
  }

  private func makeFiles(
    of replica: Replica, environment: SystemFileEnvironment, on readers: NIOThreadPool
  ) async throws -> NodeFiles {
    try await readers.runIfActive { [configuration, memory, memberConnections, logger] in
      var settings = configuration.files
      settings.memory = memory
      return NodeFiles(
        replica, settings: settings, retention: configuration.retention,
        retentionInterval: configuration.retentionInterval, environment: environment,
        members: MemberFilesClient(security: configuration.clientSecurity, connections: memberConnections),
        logger: logger)
    }
  }

  private func makeBroker(
    _ replica: Replica, _ security: NodeSecurity?, _ addresses: ClientAddresses, _ limiter: UsageLimiter?,
    on threads: NodeThreads
  ) async throws -> Broker {
    let loop = threads.loop
    try await loop.submit { replica.setTeams { limiter?.file.contents.team(of: $0, user: $1) } }.get()
    let gate = Gate(
      access: security?.access, limiter: limiter, addresses: addresses, environment: replica.environment,
      memory: .init(
        maximumBatchBytes: replica.batchLimits.maximumBatchBytes, ioThreads: configuration.ioThreadCount(),
        share: memory),
      logger: logger
    )
    let autoCreation = configuration.kafka.partitionsOfNewTopics.map {
      TopicAutoCreator.Settings(
        partitions: $0, createsOnAppend: configuration.isDevelopment,
        remote: AdminTopicCreator(
          security: configuration.clientSecurity, connections: memberConnections, eventLoop: loop))
    }
    return try await loop.submit {
      Broker(
        log: replica, cluster: replica, gate: gate, scheduler: threads.scheduler, autoCreation: autoCreation,
        logger: logger)
    }.get()
  }

  private func makePeerHub(
    _ replica: Replica, _ log: Log, _ security: NodeSecurity?, _ twins: TwinWatch, _ rivals: RivalWatch,
    on threads: NodeThreads
  ) async throws -> NIOLoopBound<PeerHub> {
    let (loop, ioLoops) = (threads.loop, threads.ioLoops)
    return try await loop.submit { [configuration, logger] in
      let peers = PeerHub(
        identity: PeerIdentity(peer: replica.peer, clusterID: log.metadata.clusterID, address: ""), eventLoop: loop,
        ioLoops: ioLoops, configuration: configuration.peers(within: keeper.budget), tls: security?.tls, logger: logger)
      peers.events = replica
      peers.onTwin = twins.found
      peers.onRivalry = rivals.found
      return NIOLoopBound(peers, eventLoop: loop)
    }.get()
  }

  private func makeJoiner(_ replica: Replica, _ contact: GossipContact) throws -> Joiner {
    Joiner(
      control: replica,
      addresses: try configuration.startJoinAddresses.map { try NodeAddress(parsing: $0.description) },
      role: configuration.wantedRole, mode: configuration.membership, calls: configuration.nodeCalls,
      seen: { [configuration] in contact.seen + (configuration.bootstrap ? contact.caller(of: replica.peer.id) : []) },
      logger: logger)
  }

  private func metricsServices(_ broker: Broker) -> [any Service] {
    var services: [any Service] = []
    if configuration.maximumMetricSeries > 0 {
      services.append(
        UsageMetricsService(
          monitor: UsageMonitor(broker: broker, retention: configuration.retention), scrapes: usage,
          limit: configuration.maximumMetricSeries, logger: logger))
    }
    services.append(MirrorMetricsService(broker: broker))
    return services
  }

  /// Returns reloaders for the files that may change while the node runs, other than certificates and access rules.
  private func reloaders(
    _ addresses: ClientAddresses, _ limiter: UsageLimiter?, _ kafka: KafkaHandlers, _ racks: EditedFile<MemberRacks>?,
    readers: NIOThreadPool
  ) -> [EditedFileReloader] {
    func reloader<Contents>(
      _ file: EditedFile<Contents>?, _ what: String, _ failures: String,
      _ describe: @escaping @Sendable (Contents) -> Logger.Metadata
    ) -> EditedFileReloader? {
      file.map {
        EditedFileReloader($0, what, failures: failures, readers: readers, logger: logger, describe: describe)
      }
    }
    let addressFailures = "proglog_client_addresses_failed_reloads_total"
    let ofListeners = kafka.listeners.compactMap { listener in
      reloader(listener.addressBook, "Kafka clients' addresses", addressFailures) {
        ["listener": "\(listener.name)", "members": "\($0.memberCount)"]
      }
    }
    return ofListeners
      + [
        reloader(addresses.file, "clients' addresses", addressFailures) { ["members": "\($0.memberCount)"] },
        reloader(racks, "racks", addressFailures) { ["members": "\($0.members.count)"] },
        reloader(kafka.users, "users", "proglog_kafka_users_failed_reloads_total") { ["users": "\($0.users.count)"] },
        reloader(limiter?.file, "limits", "proglog_limits_failed_reloads_total") {
          ["users": "\($0.users.count)", "topics": "\($0.topics.count)"]
        },
      ].compactMap(\.self)
  }

  private func makeHTTPListener(
    _ broker: Broker, _ security: NodeSecurity?, _ forwarding: ForwardingService
  ) async throws -> HTTPListener<APIRequestContext> {
    let answers = HTTPAnswers(
      broker: broker, values: configuration.httpValues)
    let router = Router(context: APIRequestContext.self)
    if let tracer { router.middlewares.add(TracedRequests(tracer: tracer)) }
    router.middlewares.add(MetricsMiddleware())
    let origins = OriginPolicy(allowed: configuration.httpAllowedOrigins, hasTLS: security != nil)
    if !configuration.httpAllowedOrigins.isEmpty { router.middlewares.add(CrossOriginAnswers(origins)) }
    if let tokens = security?.tokens { router.middlewares.add(BearerAuthentication(tokens: tokens, answers: answers)) }
    router.middlewares.add(OriginCheck(origins, answers: answers))
    if !configuration.isForwardingOff {
      router.middlewares.add(RequestForwarding(forwarder: forwarding.forwarder, broker: broker, answers: answers))
    }
    RecordsAPI(broker: broker, answers: answers).addRoutes(to: router)
    TopicsAPI(broker: broker, answers: answers).addRoutes(to: router)
    QueuesAPI(broker: broker, answers: answers).addRoutes(to: router)
    DescriptionAPI(answers: answers).addRoutes(to: router)
    let responder = router.buildResponder()
    let loop = broker.environment.eventLoop
    let forwarded = ForwardedRequestService(responder: responder, eventLoop: loop, logger: logger.quietened())
    try await loop.submit { forwarding.server.value.services[.http] = forwarded.serve }.get()
    return HTTPListener(
      responder: responder, tls: security?.tls, hosts: hosts, forbidden: answers.forbidden, keeper: keeper, port: .http,
      address: HostPort(host: configuration.bindAddress.host, port: configuration.httpPort),
      what: "HTTP API", setting: .httpPort, shutdownTimeout: configuration.shutdownTimeout, logger: logger
    ) { [board] in board.post(.http, $0) }
  }

  private func makeKafkaPorts(
    _ broker: Broker, _ security: NodeSecurity?, _ forwarding: ForwardingService, addresses: KafkaAddresses,
    on threads: NodeThreads
  ) async throws -> KafkaPorts {
    let (settings, eventLoop) = (configuration.kafka, broker.environment.eventLoop)
    let handlers = try await eventLoop.submit {
      KafkaHandlers(
        broker: broker, addresses: addresses,
        settings: KafkaHandlers.Settings(
          electionTimeout: configuration.electionTimeout, retention: configuration.retention,
          listeners: configuration.kafkaListeners, usersFile: settings.usersFile, followerReads: settings.followerReads,
          acceptsAnyFactor: configuration.isDevelopment),
        forwarder: AdminKafkaForwarder(
          security: configuration.clientSecurity, connections: memberConnections,
          maximumCalls: keeper.budget.forwardedCalls, eventLoop: eventLoop,
          logger: logger),
        tokens: security?.tokens, tracer: tracer, logger: logger)
    }.get()
    return KafkaPorts(
      handlers: handlers,
      settings: KafkaPorts.Settings(
        host: configuration.bindAddress.host, advertisedHost: configuration.advertisedHost,
        usualSecurity: configuration.usualKafkaSecurity, rack: settings.rack,
        shutdownTimeout: configuration.shutdownTimeout,
        listensOnIPv6Loopback: configuration.isDevelopment && configuration.bindAddress.host == "127.0.0.1"),
      tls: security?.tls, ioLoops: threads.ioLoops, keeper: keeper, scheduler: threads.scheduler,
      forwarder: forwarding.forwarder, forwardingServer: forwarding.server, logger: logger
    ) { [board] in board.post(.kafka, $0) }
  }

  /// Every reason to refuse the directory comes before the first change.
  private func openLog(on readers: NIOThreadPool) async throws -> (log: Log, nodeName: String) {
    try await readers.runIfActive { [configuration, memory, logger] in
      let start = ContinuousClock.now
      let contents = DirectoryContents.inspect(configuration.dataDirectory)
      if contents == .proglog { throw ForeignDirectory(path: configuration.dataDirectory) }
      guard !SmallFile.exists("\(configuration.dataDirectory)/\(Restore.markerName)") else {
        throw ArchiveError("a restore into \(configuration.dataDirectory) has not finished: run 'logctl restore' again")
      }
      try SecondCluster.check(configuration)
      let opening = try Log.Opening(
        directory: configuration.dataDirectory,
        configuration: configuration.log(within: memory),
        isReplicated: { $0.flatMap { Raft.Configuration(decoding: $0.payload) }?.voters.count ?? 1 > 1 })
      if let folder = opening.derivedState.manifest.stored.values.first, configuration.files.archiveURL == nil {
        throw ArchiveError(
          "the log in \(configuration.dataDirectory) has records that are only in \(folder): start the node with "
            + "--archive-url, or restore with --full")
      }
      try configuration.replica(within: memory).check(opening)
      try checkRetentionNote()
      try PortCheck.run(configuration)
      let name = try findName(in: opening)
      let log = try Log(opening)
      for line in log.recovery.lines { logger.notice("recovery: \(line)") }
      if case .foreignFiles(let names) = contents {
        logger.notice(
          "created a log in a directory that was not empty",
          metadata: ["data_dir": "\(configuration.dataDirectory)", "has": "\(names.summary)"])
      }
      logger.info(
        log.recovery.created ? "log created" : "log opened",
        metadata: [
          "data_dir": "\(configuration.dataDirectory)", "start_offset": "\(log.startOffset)",
          "end_offset": "\(log.flushedEnd.nextOffset)", "seconds": "\((ContinuousClock.now - start).inSeconds)",
          // The offsets are those of topic `log`, and their zeros alone would look like lost data.
          "offsets_of": "topic log", "next_index": "\(log.flushedEnd.nextIndex)",
          "topics": "\(log.derivedState.topics.topicsByName.count)",
        ])
      return (log, name)
    }
  }
}

extension NodeService {
  /// A note that the system does not let the node read would be replaced like a damaged one, and its hold be lost.
  private func checkRetentionNote() throws(LogError) {
    let path = "\(configuration.dataDirectory)/\(RetentionNote.fileName)"
    if DiskFileSystem().hasFile(path) { _ = try DiskFile(path, .reading).read(at: 0, count: 1) }
  }

  /// Returns the node's name as stored in the log, or the configured name if the log has none.
  private func findName(in log: Log.Opening) throws -> String {
    let name = try NodeNameResolver.name(
      configured: configuration.nodeName, isGiven: configuration.isNodeNameGiven, known: NodeNameResolver.name(in: log),
      directory: configuration.dataDirectory)
    if name != configuration.nodeName {
      logger.notice(
        "the node uses the name stored in its data directory, not the host's",
        metadata: ["node": "\(name)", "host": "\(configuration.nodeName)"])
    }
    health.nodeName = name
    return name
  }
}

extension [String] {
  /// The first few, for a line in a log.
  fileprivate var summary: String {
    let shown = 5
    return prefix(shown).joined(separator: ", ") + (count > shown ? " and \(count - shown) more" : "")
  }
}

/// All APIs: they stop side by side, so that a slow client of one does not hold up the others.
struct APIService: Service {
  let apis: [any Service]

  func run() async throws {
    try await withThrowingTaskGroup(of: Void.self) { tasks in
      for api in apis { tasks.addTask { try await api.run() } }
      // Not `waitForAll`, which waits for the second before it throws what ended the first.
      while try await tasks.next() != nil {}
    }
  }
}

/// Keeps the replica until the group stops, then drains and closes it, and its connections to others.
struct ReplicaService: Service {
  let replica: Replica
  let peers: NIOLoopBound<PeerHub>
  let watchdog: StopWatchdog

  func run() async throws {
    try? await gracefulShutdown()
    try await watchdog.watch("closing the log") { try await replica.shutDown() }
    try await watchdog.watch("connections to members") {
      try await replica.eventLoop.flatSubmit { peers.value.stop() }.get()
    }
  }
}

/// Hands leadership over before this node stops, so that its callers have another leader at once.
struct LeadershipService: Service {
  let replica: Replica
  /// A part of the shutdown timeout, however long the election timeout is.
  let timeout: Duration

  func run() async throws {
    try? await gracefulShutdown()
    await replica.handOver(within: timeout)
  }
}

extension NodeConfiguration {
  /// The security settings of this node as a client of other nodes. It presents its peer certificate.
  var clientSecurity: ClientSecurity {
    guard let server = serverTLS, let peer = peerTLS else { return .plaintext }
    return .tls(
      TLSFiles(authorities: server.authorities, certificate: peer.certificate, privateKey: peer.key))
  }

  var nodeCalls: NodeCalls {
    let files = peerTLS.map { TLSFiles(authorities: $0.authorities, certificate: $0.certificate, privateKey: $0.key) }
    return NodeCalls(asClient: clientSecurity, asNode: files.map(ClientSecurity.tls))
  }

  fileprivate var raft: Raft.Settings {
    var settings = Raft.Settings()
    settings.electionTimeout = electionTimeout
    settings.heartbeatInterval = heartbeatInterval
    settings.maximumInflightBytes = maximumInflightBytes
    return settings
  }

  fileprivate func log(within memory: MemoryShare) -> Log.Configuration {
    var log = Log.Configuration(
      maximumStoreBytes: maximumStoreBytes, maximumIndexBytes: maximumIndexBytes,
      preallocationBytes: preallocationBytes, tailCacheBytes: tailCacheBytes)
    // A batch is read from the cache as a whole.
    log.remoteCache.capacityBytes = fit(log.remoteCache.capacityBytes, into: memory)
    return log
  }

  /// A budget that must hold the largest request shrinks only that far.
  private func fit(_ usual: Int, into memory: MemoryShare) -> Int {
    let request = ClientMemory.Limits.largestRequest(maximumBatchBytes: max(maximumBatchBytes, maximumRecordBytes))
    return min(usual, max(memory.of(usual), request))
  }

  fileprivate func replica(within memory: MemoryShare) -> Replica.Configuration {
    var replica = Replica.Configuration(
      maximumRecordBytes: maximumRecordBytes, maximumProducerBatchBytes: maximumBatchBytes, raft: raft,
      initialClusterVersion: ClusterVersion(rawValue: UInt32(initialClusterVersion)))
    // An election must fit into it.
    replica.maximumStaleness = maximumStaleness == .zero ? nil : TimeAmount(max(maximumStaleness, electionTimeout * 3))
    replica.producerMemoryBytes = fit(replica.maximumUncommittedBytes, into: memory)
    replica.memoryLimitBytes = memory.limitBytes
    replica.offsetsRetention = offsetsRetention
    replica.allowsDirectWrites = !usesPageCacheOnly
    return replica
  }

  fileprivate func peers(within budget: DescriptorBudget) -> PeerHub.Configuration {
    PeerHub.Configuration(
      electionTimeout: electionTimeout,
      maximumFrameBytes: PeerHub.Configuration.maximumFrameBytes(
        messageBytes: raft.maximumMessageBytes, stateBytes: DerivedState.maximumReplicaBytes),
      maximumInflightBytes: raft.maximumInflightBytes, maximumAccepted: budget.peerConnections)
  }
}

extension Duration {
  fileprivate var inSeconds: Double { self / .seconds(1) }
}
