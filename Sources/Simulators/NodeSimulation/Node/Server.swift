import Authorization
import Basics
import Broker
import Certificates
import CommitLog
import Forwarding
import KafkaServer
import LogFormat
import Logging
import NIOCore
import PlantedFaults
import Raft
import ReplicaInterface
import Replication
import SimulatorCore
import Transport

/// The real server in a simulated process: what `NodeService` wires, without gRPC, HTTP, gossip and TLS.
final class Server {
  /// When a task beside the replica is cancelled and awaited.
  enum Stage {
    /// First of all, as merges are.
    case beforeHandOver
    /// After the last client has left, as the archive is.
    case beforeLogCloses
  }

  private static let drainTimeout = TimeAmount.milliseconds(500)
  /// As with the default shutdown timeout.
  private static let handoverTimeout = Duration.seconds(5)
  /// These are enough for every client of a run.
  private static let descriptors = DescriptorBudget(limit: 65_536, eventLoops: 1, readers: 2, hasArchive: true)

  let process: SimulatedProcess
  let log: Log
  let replica: Replica
  let broker: Broker
  let logger: Logger
  let callForwarder: NIOLoopBound<Forwarder>
  private let forwardingServer: NIOLoopBound<ForwardingServer>
  private let connections: NIOLoopBound<KafkaConnections>
  private let handlers: KafkaHandlers
  private let scheduler: FairScheduler
  private let keeper: ConnectionKeeper
  private let staleRights: StaleRights?
  private let timers: [RepeatedTask]
  private var tasks: [(end: Stage, task: Task<Void, Never>)] = []
  private(set) var isStopping = false

  /// Call it on the process's loop.
  init(
    host: Int, process: SimulatedProcess, log: Log, settings: NodeSettings, peers: PeerNetwork,
    forwarder: any KafkaForwarder, dialer: any LeaderDialer, calls: BalancedCalls, logger: Logger
  ) throws {
    var configuration = Replica.Configuration(
      maximumRecordBytes: 2048, raft: settings.raft,
      initialClusterVersion: settings.initialVersion)
    configuration.maximumStaleness = settings.maximumStaleness
    configuration.offsetsRetention = settings.offsetsRetention
    configuration.followerMode.busyEntries = settings.allowsWriteOnlyMode ? 5 : UInt64(UInt32.max)
    configuration.followerMode.readerSeconds = 1
    if settings.sharesState { configuration.leastSharedTableBytes = 0 }
    let replica = try Replica.start(
      name: NodeID(Self.name(of: host)), log: log,
      configuration: configuration, environment: process,
      metrics: ReplicaMetrics(), health: ClusterHealth(), logger: logger)
    replica.begin(
      address: Self.peerAddress(of: host), transport: peers.attach(process, as: replica.peer, at: host, events: replica)
    )
    // Its lines about denials are limited by the real clock, so they would differ between replays.
    let silent = Logger(label: "access") { _ in SwiftLogNoOpLogHandler() }
    let gate = Gate(
      access: settings.checksAccess ? AccessControl(policy: nil, subject: .commonName, logger: silent) : nil,
      limiter: nil, addresses: ClientAddresses(path: nil, ownHost: Self.name(of: host)),
      environment: process, logger: logger)
    scheduler = SimulatedProcessor.makeScheduler(for: process)
    keeper = ConnectionKeeper(budget: Self.descriptors, logger: silent)
    broker = Broker(
      log: replica, cluster: replica, gate: gate, scheduler: scheduler, groupTiming: NodeSettings.groupTiming,
      logger: logger)
    staleRights = PlantedNodeFault.rightsOfLogin.isPlanted ? StaleRights(gate, of: replica) : nil
    callForwarder = NIOLoopBound(
      Forwarder(
        broker: broker, dialer: dialer, electionTimeout: TimeAmount(settings.raft.electionTimeout), logger: logger),
      eventLoop: process.loop)
    forwardingServer = NIOLoopBound(ForwardingServer(broker: broker, logger: logger), eventLoop: process.loop)
    forwardingServer.value.services[.grpc] = { [broker] in calls.serve($0, with: broker) }
    let addresses = KafkaAddresses()
    let listener = KafkaListener(
      name: KafkaListener.defaultName, port: 9092,
      security: ListenerSecurity(
        usesTLS: settings.checksAccess, logins: settings.checksAccess ? [.certificate, .password] : [.anonymous]))
    func advertisement(of host: Int) -> KafkaAdvertisement {
      KafkaAdvertisement(listeners: [listener.name: HostPort(host: Self.name(of: host), port: listener.port)])
    }
    addresses.listen(at: advertisement(of: host), rpcHost: Self.name(of: host))
    for other in 0..<settings.nodes { addresses.note(.advertises(advertisement(of: other)), of: Self.name(of: other)) }
    var kafka = KafkaHandlers.Settings(
      electionTimeout: settings.raft.electionTimeout, retention: settings.retention, listeners: [listener])
    if settings.mishap == .busyLeader { kafka.busyBytes = Mishap.busyLeaderBytes }
    handlers = KafkaHandlers(
      broker: broker, addresses: addresses,
      settings: kafka,
      forwarder: forwarder, tracer: nil, logger: logger)
    connections = NIOLoopBound(KafkaConnections(handlers), eventLoop: process.loop)
    connections.value.startChecks()
    timers = replica.startPeriodicTasks(countingEvery: settings.retentionInterval)
    (self.process, self.log, self.replica, self.logger) = (process, log, replica, logger)
    forwardingServer.value.findTunnelEnd = { [weak self] _ in
      { tunnel in
        guard self?.accept(tunnel, user: nil) == true else { throw ChannelError.ioOnClosedChannel }
      }
    }
  }

  static func name(of host: Int) -> String { "node-\(host)" }

  static func kafkaAddress(of host: Int) -> String { "\(name(of: host)):9092" }

  static func frontAddress(of host: Int) -> String { "\(name(of: host)):9094" }

  static func peerAddress(of host: Int) -> String { "\(name(of: host)):8400" }

  var status: Raft.Status { process.loop.enter { replica.nodeStatus.raft } }

  /// - Returns: false when the server no longer listens.
  func accept(_ channel: any Channel, user: String?) -> Bool {
    let principal = principal(user)
    if user != nil { staleRights?.userLoggedIn() }
    guard !isStopping else { return false }
    let lease = keeper.admit(channel, on: .kafka)
    return
      (try? connections.value.accept(channel, on: handlers.listeners[0], lease: lease, scheduler: scheduler) {
        principal
      }) != nil
  }

  /// Passes a client's connection on to the leader, or serves it if this node leads.
  func acceptAtFront(_ channel: any Channel) -> EventLoopFuture<Bool> {
    let lease = keeper.admit(channel, on: .kafka)
    return callForwarder.value.tunnel(channel, to: nil, lease: lease, keeper: keeper)
      .assumeIsolated().map {
        [self] isTunnelled in
        if isTunnelled {
          process.cover("a connection is tunnelled to the leader")
          return true
        }
        lease.release()
        return broker.takesWrites && channel.isActive && accept(channel, user: nil)
      }.nonisolated()
  }

  /// Takes the connection over which another member forwards calls. Returns false if that has closed already.
  func acceptMember(_ channel: any Channel) -> Bool {
    (try? forwardingServer.value.accept(channel, isCertified: { _ in true }, onGreeted: { _ in })) != nil
  }

  /// The principal that TLS would find in a client's certificate.
  ///
  /// - Parameter user: nil: an administrator.
  func principal(_ user: String?) -> Principal? {
    guard broker.gate.hasAccessRules else { return nil }
    return Identity(subject: Subject(user ?? "admin"), profile: user == nil ? .admin : .client).map {
      Principal(identity: $0)
    }
  }

  /// For another member. A malformed request gets no answer.
  func serve(_ request: ForwardedRequest, completion: @escaping (ByteBuffer) -> Void) {
    let member = Caller(identity: Identity(subject: Subject("member"), profile: .node), address: nil)
    try? handlers.serve(request, forwardedBy: member, completion: completion)
  }

  /// Runs a task beside the replica.
  func run(until end: Stage, _ body: @escaping @Sendable () async -> Void) { tasks.append((end, process.spawn(body))) }

  /// Stops in the order of the real server. Later calls do nothing.
  ///
  /// - Parameter exited: runs on the loop, with the error that closing the log ended in.
  func stop(exited: @escaping ((any Error)?) -> Void) {
    guard !isStopping else { return }
    isStopping = true
    let (loop, done) = (process.loop, process.loop.makePromise(of: Void.self))
    loop.enter {
      done.futureResult.assumeIsolated().whenComplete { [timers] result in
        for timer in timers { timer.cancel() }
        loop.isClosed = true
        if case .failure(let error) = result { exited(error) } else { exited(nil) }
      }
    }
    process.spawn { [replica, connections, callForwarder, forwardingServer, tasks] in
      func end(_ stage: Stage) async {
        for (end, task) in tasks where end == stage { task.cancel() }
        for (end, task) in tasks where end == stage { await task.value }
      }
      do {
        await end(.beforeHandOver)
        await replica.handOver(within: Self.handoverTimeout)
        try await loop.flatSubmit { connections.value.drain(within: Self.drainTimeout) }.get()
        try await loop.submit {
          callForwarder.value.stop()
          forwardingServer.value.stop()
        }.get()
        await end(.beforeLogCloses)
        try await replica.shutDown()
        done.succeed()
      } catch { done.fail(error) }
    }
  }
}
