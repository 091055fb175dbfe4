import Basics
import Glibc
import HTTPAPI
import HTTPServing
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import ServiceLifecycle
import Transport

/// One HTTP server of a node.
struct HTTPListener<Context: RequestContext>: Service where Context.Source == ApplicationRequestContextSource {
  let responder: RouterResponder<Context>
  /// nil: plaintext.
  var tls: NodeTLS?
  let hosts: OwnHosts
  /// Whether programs other than browsers may use any host name without TLS.
  var checksOnlyBrowsers = false
  /// Puts the refusal of a host into this port's format for errors.
  let forbidden: @Sendable (String) -> Response
  var takesPasswords = false
  /// Whether the node goes on without it if its port is taken.
  var isOptional = false
  let keeper: ConnectionKeeper
  let port: ConnectionTable.Port
  let address: HostPort
  /// The name of the service and the setting that chose its port, for the error that reports the port as taken.
  let what: String
  let setting: SettingKey
  /// How long requests in flight may take to end once a stop was asked for.
  let shutdownTimeout: Duration
  let logger: Logger
  let onListening: @Sendable (HostPort) -> Void

  func run() async throws {
    let checked = HostCheck(responder, onlyBrowsers: checksOnlyBrowsers) { host in
      tls == nil ? hosts.refusal(of: host, on: what).map(forbidden) : nil
    }
    let application = Application(
      responder: checked, server: server,
      configuration: ApplicationConfiguration(
        address: .hostname(address.host, port: address.port), serverName: "logd", backlog: backlog),
      onServerRunning: { channel in
        // This fails only if the listener has closed already.
        try? await channel.eventLoop.submit { [keeper, port] in try keeper.pace(channel, of: port) }.get()
        onListening(HostPort(host: address.host, port: channel.localAddress?.port ?? address.port))
      }, logger: logger.quietened())
    do {
      try await runUntilStopped(application)
    } catch let error as IOError {
      let failure = ListenError(what: what, address: address, setting: setting, code: error.errnoCode)
      guard isOptional else { throw failure }
      logger.warning("going on without a port", metadata: ["why": "\(failure)"])
      try await gracefulShutdown()
    }
  }
}

extension HTTPListener {
  /// As on the other ports. A probe that finds the backlog full waits a second for its next attempt.
  private var backlog: Int { 1024 }

  private var server: HTTPServerBuilder {
    .stoppable { [tls, keeper, port, takesPasswords] in
      var channel = NodeHTTPChannel(responder: $0, tls: tls, keeper: keeper, port: port)
      channel.takesPasswords = takesPasswords
      return channel
    }
  }

  /// A stop lets requests end, but not for ever: one whose body never comes would hold the node up.
  private func runUntilStopped(_ application: some ApplicationProtocol) async throws {
    try await withThrowingTaskGroup(of: Void.self) { tasks in
      // Not `runService()`: signals are the agent's.
      tasks.addTask { try await application.run() }
      tasks.addTask {
        try await gracefulShutdown()
        try await Task.sleep(for: shutdownTimeout)
        logger.warning("requests did not finish in time: closing their connections", metadata: ["what": "\(what)"])
      }
      try await tasks.next()
      tasks.cancelAll()
    }
  }
}

/// A port that could not be had.
struct ListenError: Error, CustomStringConvertible {
  var what: String
  var address: HostPort
  var setting: SettingKey
  /// The `errno` value.
  var code: Int32

  var description: String {
    let bind = "--\(SettingKey.bindAddress.rawValue)"
    let (cause, remedy) =
      switch code {
      case EADDRNOTAVAIL:
        ("this machine has no such address", "name one that it has, or 0.0.0.0 for all, with \(bind)")
      case EACCES: ("only root may use this port", "choose one above 1023 with --\(setting.rawValue)")
      default:
        (String(cString: strerror(code)), "choose another address with \(bind) or --\(setting.rawValue)")
      }
    return "cannot listen on \(address) for the \(what): \(cause); \(remedy)"
  }
}
