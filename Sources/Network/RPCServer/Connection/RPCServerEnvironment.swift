import Logging
package import NIOCore
package import Tracing

/// The configuration and services that all connections of a server share.
struct RPCServerEnvironment: Sendable {
  let configuration: RPCServerConfiguration
  let router: RPCRouter
  let interceptors: [RPCInterceptor]
  let observer: (any RPCObserver)?
  let tracer: RPCTracer?
  let logger: Logger
  /// Where the handlers of all calls run; nil: each on the event loop of its connection.
  var handlerLoop: (any EventLoop)?
  /// nil: a caller is who its connection says.
  var authenticator: RPCAuthenticator?
  var preparer: RPCPreparer?
  /// nil: only the limits of each connection bound the server's memory.
  var memoryMeter: RPCMemoryMeter?
  /// nil: all work runs at once.
  var pacer: (any RPCPacer)?
}

/// Returns what a call has to wait for before the interceptors judge it, or nil. A status refuses the call. The future does not fail.
package typealias RPCPreparer = @Sendable (RPCCallContext) -> EventLoopFuture<RPCStatus?>?

/// Spreads costly work over the ticks of an event loop.
package protocol RPCPacer: Sendable {
  /// Whether such work may run at once on the calling thread.
  var hasTime: Bool { get }
  /// Runs `step` later on the same event loop. It has to do some work without asking ``hasTime``.
  func schedule(for peer: RPCPeer, _ step: @escaping () -> Void)
}

/// Bounds the memory of all connections together. It is called once for a connection, when that first holds more than a little.
///
/// - Parameter end: closes the connection, from any thread.
package typealias RPCMemoryMeter = @Sendable (_ end: @escaping @Sendable () -> Void) -> RPCMemoryReport

/// Is told how many bytes a connection holds for calls, requests and answers. It is released when the connection closes.
package struct RPCMemoryReport {
  // Swift wraps a bare closure in another thunk each time that it is taken from an optional and put back.
  let note: (RPCPeer, _ bytes: Int, _ madeProgress: Bool) -> Void

  package init(_ note: @escaping (RPCPeer, _ bytes: Int, _ madeProgress: Bool) -> Void) { self.note = note }
}

/// The methods of a server, by path.
package struct RPCRouter: Sendable {
  private var methods: [String: RPCMethod] = [:]

  package init(_ methods: [RPCMethod] = []) { register(methods) }

  /// Two methods of one path are a bug in the program.
  package mutating func register(_ method: RPCMethod) {
    precondition(methods.updateValue(method, forKey: method.path) == nil, "method \(method.path) is registered twice")
  }

  package mutating func register(_ methods: [RPCMethod]) {
    for method in methods { register(method) }
  }

  package func method(at path: String) -> RPCMethod? { methods[path] }
}

/// Runs before the handler of a call is made, on its event loop; a status refuses the call, `nil` lets it on. The
/// interceptors of a server run in order, and the first refusal stands.
package typealias RPCInterceptor = @Sendable (RPCCallContext) -> RPCStatus?

/// Receives a server's events, for metrics. It may be called on several event loops, so it must be fast and
/// thread-safe. `method` is `nil` for an unknown path, so that clients cannot invent labels.
package protocol RPCObserver: AnyObject, Sendable {
  func connectionOpened()
  func connectionClosed()
  func callStarted(_ method: RPCMethod?)
  /// `bytes` of message, decompressed, without prefix.
  func messageReceived(_ method: RPCMethod, bytes: Int)
  func messageSent(_ method: RPCMethod, bytes: Int)
  func callFinished(_ method: RPCMethod?, code: RPCStatus.Code, duration: TimeAmount)
}

/// Starts the span of a call, on its event loop and before its handler is created; `nil` if the call is not traced. Handlers receive messages
/// in the span's context, so that log lines can refer to it.
package typealias RPCTracer = @Sendable (RPCCallContext) -> (any Span)?

extension Span {
  /// Follows OpenTelemetry's semantic conventions for gRPC servers.
  func end(with code: RPCStatus.Code) {
    updateAttributes { $0["rpc.grpc.status_code"] = code.rawValue }
    switch code {
    case .unknown, .deadlineExceeded, .unimplemented, .internal, .unavailable, .dataLoss:
      setStatus(SpanStatus(code: .error))
    default: break
    }
    end()
  }
}
