import Basics
import Glibc
import HTTPServing
import Hummingbird
import Logging
import Telemetry

/// The HTTP server for the operator's own probes (for the kubelet) and metrics (for Prometheus).
enum OpsServer {
  /// - Parameter unsynced: the collections that are not yet in the caches.
  static func make(
    at address: HostPort, registry: PrometheusRegistry, logger: Logger,
    unsynced: @escaping @Sendable () -> [String]
  ) -> some ApplicationProtocol {
    let router = Router()
    // Whether the process answers at all. A cluster that cannot be reached is not cured by a restart.
    router.get("livez") { _, _ in "ok\n" }
    router.get("readyz") { _, _ -> Response in
      let missing = Set(unsynced()).sorted()
      guard !missing.isEmpty else { return text("ok\n") }
      return text("not loaded yet: \(missing.joined(separator: ", "))\n", status: .serviceUnavailable)
    }
    router.get("metrics") { request, _ in
      let format = ExpositionFormat(accept: request.headers[.accept])
      return text(registry.expose(as: format), type: format.contentType)
    }
    let address = address.bindable(hasIPv6: hasIPv6)
    let responder = HostCheck(router.buildResponder(), onlyBrowsers: true) { _ in
      text("open this page at an IP address or localhost\n", status: .forbidden)
    }
    return Application(
      responder: responder, server: .stoppableHTTP1,
      configuration: .init(address: .hostname(address.host, port: address.port), serverName: nil), logger: logger)
  }

  /// A kernel can be told to do without (`ipv6.disable=1`); then it has no such sockets.
  private static var hasIPv6: Bool {
    let descriptor = socket(AF_INET6, Int32(SOCK_STREAM.rawValue), 0)
    guard descriptor >= 0 else { return false }
    close(descriptor)
    return true
  }

  private static func text(
    _ body: String, status: HTTPResponse.Status = .ok, type: String = "text/plain; charset=utf-8"
  ) -> Response {
    Response(
      status: status, headers: [.contentType: type], body: ResponseBody(byteBuffer: ByteBuffer(string: body)))
  }
}

extension HostPort {
  /// All addresses, of IPv4 too.
  static let everywhere = "::"

  /// The address to bind on this machine: if IPv6 is disabled in the kernel, `::` becomes `0.0.0.0`.
  func bindable(hasIPv6: Bool) -> HostPort {
    host == Self.everywhere && !hasIPv6 ? HostPort(host: "0.0.0.0", port: port) : self
  }
}
