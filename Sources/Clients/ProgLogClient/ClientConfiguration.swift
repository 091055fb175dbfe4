import Basics
import NIOCore
public import Tracing

/// How a ``ProgLogClient`` reaches its cluster.
public struct ClientConfiguration: Sendable {
  /// Servers to ask for the cluster's servers. At least one; the name of a headless service stands for all its nodes.
  /// A load balancer or a forwarded port will do: calls go through it while the servers' own addresses are out of reach.
  public var seeds: [NodeAddress]
  /// How connections are secured.
  public var security = ClientSecurity.plaintext
  /// The time limit for one call, including all attempts and the wait for a suitable server. For a consumer, the time
  /// within which it must be reading again after it lost its server.
  ///
  /// Time in which the connection carries bytes does not count, so a large record crosses a slow link.
  public var timeout: Duration = .seconds(10)
  /// The time limit for one attempt: after that, the call is tried again, on another server or the same one. Time in which the
  /// connection carries bytes does not count.
  ///
  /// On Linux, a connection whose packets are dropped is closed after 5 seconds, unless this limit is longer or the connection
  /// has a call that cannot be repeated.
  public var attemptTimeout: Duration = .seconds(3)
  /// A server that owes an answer for so long is compared with the others. Most calls end far sooner, and so cost no question.
  var suspicionDelay = Duration.milliseconds(500)
  /// How long a call waits for the first answer of a server before it takes a detour.
  var headStart = Self.defaultHeadStart
  /// Happy Eyeballs waits as long between two addresses (RFC 8305 §5).
  static let defaultHeadStart = Duration.milliseconds(250)
  /// The cluster counts as replaced once only another one has answered for so long. The default outlasts a restart, during which a
  /// name may lead elsewhere.
  var replacementDelay = Duration.seconds(10)
  /// How long to look for a first server if none can be reached; `nil`: for as long as the call may take. A seed that is
  /// only slow to answer always has the whole `timeout`.
  public var discoveryTimeout: Duration?
  /// How often to refresh the list of servers while all goes well; after a failed call, it is refreshed at once.
  public var refreshInterval: Duration = .seconds(15)
  /// Pauses between the attempts of a call.
  public var backOff = BackOff.defaults
  /// Maximum size of a message from a server, in bytes: logd's largest record and its frame.
  public var maximumMessageBytes = 65 << 20
  /// How long a connection with active calls may be silent before the client pings the server. If there is no answer
  /// within 10 minutes, or ``timeout`` if that is longer, the connection is closed. Servers accept only a limited rate of pings.
  public var keepalive: Duration = .seconds(30)
  /// Bytes in flight before HTTP/2 makes a server wait. With gRPC's default, every 64 KiB would cost a round trip. Who
  /// reads all partitions of a topic has 256 KiB at most for each, and 64 KiB where there are more than 200.
  public var windowBytes = 8 << 20
  /// Bytes of records that a consumer reads ahead.
  public var readAheadBytes = 1 << 20

  /// Traces each attempt of a call, and lets the servers continue the trace. Default: the tracer that the program has
  /// bootstrapped. `nil` turns tracing off.
  public var tracer: (any Tracer)?

  /// Set for clients that must talk to the same cluster; `nil`: the client has its own.
  package var pin = ClusterPin.current

  /// A configuration with the default limits.
  public init(seeds: [NodeAddress]) {
    self.seeds = seeds
    self.tracer = CallSpan.programTracer
  }
}

extension ClientConfiguration {
  /// A program that waits long for an attempt expects its calls to outlast a pause of the network.
  var closesWhenSilent: Bool { self.attemptTimeout <= Duration(TCPStatus.longestSilence) }
}
