import GRPCCore
import ProgLogAPI
import Synchronization
import Tracing

/// Tells whether a call has come as far as a stream on a connection. Only then can its request have left, and only then
/// is a failure's outcome open.
final class CallTracker: Sendable {
  @TaskLocal static var current: CallTracker?

  /// Whether a member may pass the call on to the leader.
  let allowsForwarding: Bool
  private let state = Mutex<(socket: String?, isGivenUp: Bool)>((nil, false))
  private let isRunning = Atomic(false)
  private let span: CallSpan?

  /// - Parameter span: the call's; propagated to the server.
  init(span: CallSpan? = nil, allowsForwarding: Bool = false) {
    self.span = span
    self.allowsForwarding = allowsForwarding
  }

  /// The socket that the latest call got its stream on.
  var socket: String? { self.state.withLock { $0.socket } }
  var wasOpened: Bool { self.socket != nil }

  /// Keeps the call from ever being sent, so that its outcome is known. Returns false if it already has a stream.
  func giveUp() -> Bool {
    self.state.withLock { state in
      state.isGivenUp = state.socket == nil
      return state.isGivenUp
    }
  }

  /// Notes the stream of the call. Returns false if the call was given up, and must not use it.
  func open(on socket: String) -> Bool {
    self.state.withLock { state in
      if !state.isGivenUp { state.socket = socket }
      return !state.isGivenUp
    }
  }

  /// A cancelled call that waits for its connection ends far sooner, unless it is stuck.
  private static let cancellationTime = Duration.milliseconds(250)

  /// Runs a call, and makes sure that cancelling it ends it.
  ///
  /// grpc-swift misses a cancellation that comes just before a call queues on an idle connection. The call then waits
  /// past its deadline for that connection, which a process that hangs never completes.
  ///
  /// - Parameter shutDown: must shut the connection down, which fails the calls in its queue.
  func ensuringCancellation<Result>(
    by shutDown: @escaping @Sendable () -> Void, _ call: () async throws -> Result
  ) async throws -> Result {
    self.isRunning.store(true, ordering: .relaxed)
    defer { self.isRunning.store(false, ordering: .relaxed) }
    return try await withTaskCancellationHandler {
      try await call()
    } onCancel: {
      guard !self.wasOpened else { return }
      // A child task would be cancelled too.
      Task {
        try await Task.sleep(for: Self.cancellationTime)
        if self.isRunning.load(ordering: .relaxed), !self.wasOpened { shutDown() }
      }
    }
  }

  /// gRPC runs interceptors when the transport has handed out the stream.
  struct Interceptor: ClientInterceptor {
    func intercept<Input: Sendable, Output: Sendable>(
      request: StreamingClientRequest<Input>,
      context: ClientContext,
      next:
        @concurrent (StreamingClientRequest<Input>, ClientContext) async throws -> StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
      guard let tracker = CallTracker.current else { return try await next(request, context) }
      guard tracker.open(on: context.socket) else {
        throw RPCError(code: .unavailable, message: "the connection came too late")
      }
      guard let span = tracker.span else { return try await next(request, context) }
      var request = request
      span.began(context.descriptor, &request.metadata)
      return try await next(request, context)
    }
  }
}

extension ClientSecurity {
  /// The interceptors of every connection. The tracker is last: a call that gets no token has sent nothing.
  var interceptors: [any ClientInterceptor] {
    (self.token.map { [BearerToken.Interceptor(token: $0)] } ?? []) + [
      UserAgentInterceptor(), CallTracker.Interceptor(),
    ]
  }
}

/// The span of one attempt of a call, or of a batch.
struct CallSpan: Sendable {
  let span: any Span
  let tracer: any Tracer

  /// Runs one attempt of a call in a span, which gets the call's name once the call starts.
  static func following<Result>(
    _ address: NodeAddress, with tracer: some Tracer, _ call: (CallSpan) async throws -> Result
  ) async throws -> Result {
    let span = tracer.startSpan("connect", ofKind: .client)
    defer { span.end() }
    span.updateAttributes {
      $0["server.address"] = address.host
      $0["server.port"] = address.port
    }
    do {
      return try await ServiceContext.withValue(span.context) { try await call(CallSpan(span: span, tracer: tracer)) }
    } catch {
      // Cancelling a stream is not an error.
      if !(error is CancellationError) {
        span.recordError(error)
        span.setStatus(SpanStatus(code: .error))
      }
      throw error
    }
  }

  /// The tracer that the program has bootstrapped, if any.
  static var programTracer: (any Tracer)? {
    let tracer = InstrumentationSystem.tracer
    return tracer is NoOpTracer ? nil : tracer
  }

  /// Names the span according to OpenTelemetry's semantic conventions, and propagates it to the server.
  fileprivate func began(_ method: MethodDescriptor, _ metadata: inout Metadata) {
    self.span.operationName = method.fullyQualifiedMethod
    self.span.updateAttributes { attributes in
      attributes["rpc.system"] = "grpc"
      attributes["rpc.service"] = method.service.fullyQualifiedService
      attributes["rpc.method"] = method.method
    }
    self.tracer.inject(self.span.context, into: &metadata, using: MetadataInjector())
  }

  /// Propagates the span in a request of a stream, since the metadata carries the stream's.
  func tell<Request: TracedRequest>(with request: inout Request) {
    self.tracer.inject(self.span.context, into: &request, using: RequestInjector())
  }

  private struct RequestInjector<Request: TracedRequest>: Injector {
    func inject(_ value: String, forKey key: String, into request: inout Request) {
      switch key {
      case "traceparent": request.traceparent = value
      case "tracestate": request.tracestate = value
      default: break
      }
    }
  }

  private struct MetadataInjector: Injector {
    func inject(_ value: String, forKey key: String, into metadata: inout Metadata) {
      metadata.replaceOrAddString(value, forKey: key)
    }
  }
}

/// A message that carries a trace context of its own.
protocol TracedRequest {
  var traceparent: String { get set }
  var tracestate: String { get set }
}

extension Log_V1_ProduceRequest: TracedRequest {}
extension Log_V2_ProduceRequest: TracedRequest {}
