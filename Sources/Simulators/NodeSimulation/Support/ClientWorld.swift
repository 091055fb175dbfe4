import Broker
import LogFormat
import NIOCore

/// The simulated clients' view of the world: virtual time, seeded chance, and connections to the nodes' Kafka ports.
///
/// Everything runs on one thread, and no callback runs within the call that caused it.
protocol ClientWorld: AnyObject {
  var now: NIODeadline { get }
  /// host:port of each node's Kafka port, as its metadata names it.
  var bootstrapServers: [String] { get }
  /// The ports at which each node passes connections on to the leader. It is empty in a run without them.
  var frontServers: [String] { get }
  /// Whether all nodes follow a leader and nothing is faulty, except perhaps one silent connection between them.
  var isSound: Bool { get }
  /// Whether the nodes have rules of access.
  var checksAccess: Bool { get }
  /// Old records go to object storage.
  var isTiered: Bool { get }
  /// Whether consumers ask for fetch sessions.
  var hasFetchSessions: Bool { get }
  /// The nodes that have a ``LastingFault``. While there are any, the others are a sound quorum.
  var lastinglyFaulty: [String] { get }
  /// Whether a full disk or an erasure may purge a deleted topic before its day is over.
  var purgesEarly: Bool { get }
  /// The wall clocks of two nodes differ by no more.
  var clockSkew: TimeAmount { get }
  /// A read that is served may be this old.
  var maximumStaleness: TimeAmount { get }
  /// By then, everything that clients have sent so far has arrived.
  var lastArrival: NIODeadline { get }
  /// The newest entry that any node has known to be committed.
  var commitIndex: LogIndex { get }

  /// nil: the node is down.
  func progress(of address: String) -> NodeProgress?
  /// nil: the node is down, or does not take itself for the leader.
  func termAsLeader(of address: String) -> Term?
  /// Ends the leader's leadership, by a transfer or by stopping it.
  func replaceLeader()

  func random(below bound: Int) -> Int
  func schedule(in delay: TimeAmount, _ action: @escaping () -> Void)

  /// Bytes arrive in order on one connection, but late or never while the network is faulty: also after the client has closed it.
  ///
  /// - Parameters:
  ///   - user: the name in the client's certificate; nil: it has an administrator's.
  ///   - receive: gets one response, without its length.
  ///   - closed: the node refused or closed the connection. A frozen or isolated node says nothing.
  func connect(
    to address: String, as user: String?, receive: @escaping (ByteBuffer) -> Void, closed: @escaping () -> Void
  )
    -> any ClientConnection

  /// Calls a node's broker as a handler of gRPC or HTTP would, with the delays of a network.
  ///
  /// - Parameter completion: gets nil if the node is down, or its process ends first.
  func call<Answer>(
    _ address: String, _ request: @escaping (Broker, Caller, @escaping (Answer) -> Void) -> Void,
    completion: @escaping (Answer?) -> Void)

  /// Does the same for a call that needs the leader, which any other member forwards.
  ///
  /// - Parameter user: nil: an administrator.
  func callAnyMember<Answer>(
    _ address: String, as user: String?, _ request: @escaping (Broker, Caller, @escaping (Answer) -> Void) -> Void,
    completion: @escaping (Answer?) -> Void)

  /// Adds a line to the transcript, if there is one.
  func note(_ text: @autoclosure () -> String)
  /// Counts that the run has reached a situation, so that tests can require it.
  func cover(_ situation: String)
  /// Ends the run: a promise was broken.
  func fail(_ check: String, _ what: String)
}

struct NodeProgress {
  /// Tells the node's processes apart.
  var life: Int
  var applied: LogIndex
}

protocol ClientConnection: AnyObject {
  /// - Parameter request: with its length in front.
  func send(_ request: ByteBuffer)
  /// No callback runs afterwards.
  func close()
}

/// The clients of one run, and the checks of what they were told.
protocol ClientWorkload: AnyObject {
  func start()
  /// The faults are over. The clients end what they have begun, and then everything is read and compared.
  ///
  /// - Parameter done: runs when all checks have passed.
  func finish(_ done: @escaping () -> Void)
  /// Whether a client has failed to go on since a ``LastingFault`` began, and is still trying.
  var isHeldUp: Bool { get }

  /// A description of the unfinished work, for the message of a run that makes no progress.
  var unfinished: String { get }
}
