import Authorization
import Broker
import Certificates
import HTTPTypes
package import Hummingbird
import Logging
import NIOCore
import Transport

/// A request to the HTTP API, with the way that it came.
package struct APIRequestContext: RequestContext {
  enum Origin {
    case client(any Channel)
    /// Another member has forwarded it. `departure` succeeds if the caller leaves, and fails once it is answered.
    case member(Caller, departure: EventLoopFuture<Void>)
  }

  private struct ForwardedSource: RequestContextSource {
    let logger: Logger
  }

  package var coreContext: CoreRequestContextStorage
  let origin: Origin
  /// A forwarded request has no lease.
  private(set) var lease: ConnectionLease?
  /// The user of the request's token or password.
  var login: (identity: Identity, end: NIODeadline?)?

  package init(source: ApplicationRequestContextSource) {
    coreContext = CoreRequestContextStorage(source: source)
    origin = .client(source.channel)
    lease = NodeHTTPChannel.lease
  }

  init(forwardedFor caller: Caller, departure: EventLoopFuture<Void>, logger: Logger) {
    coreContext = CoreRequestContextStorage(source: ForwardedSource(logger: logger))
    origin = .member(caller, departure: departure)
  }

  /// The client's own connection; nil for a forwarded request.
  var channel: (any Channel)? { if case .client(let channel) = origin { channel } else { nil } }

  /// Returns the connection of a request that reads records.
  func readerChannel() throws(Refusal) -> any Channel {
    guard let channel else { throw Refusal(.badRequest, "reads are not forwarded: every member serves them itself") }
    return channel
  }

  /// Runs `action`, on any thread, when the caller leaves or has left.
  func whenCallerLeaves(_ action: @escaping @Sendable () -> Void) {
    switch origin {
    case .client(let channel): channel.whenClientLeaves(action)
    case .member(_, let departure): departure.whenSuccess(action)
    }
  }

  /// Keeps the answer that the handler is about to return counted until its connection has it.
  func expectAnswer(bytes: Int, countedBy hold: MemoryHold?) {
    switch origin {
    case .client(let channel): channel.expectAnswer(bytes: bytes, countedBy: hold)
    case .member(_, let departure): departure.whenFailure { _ in hold?.release() }
    }
  }

  var certificate: CertificateIdentity? {
    get async {
      guard let channel else { return nil }
      // The connection is there as long as its request; without its handler there is nobody to be known.
      return try? await channel.eventLoop.submit {
        try channel.pipeline.syncOperations.handler(type: PeerAdmissionHandler.self).identity
      }.get()
    }
  }
}
