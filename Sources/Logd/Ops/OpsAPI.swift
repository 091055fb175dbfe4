import HTTPAPI
import Hummingbird
import NIOCore
import Telemetry

/// `/livez`, `/readyz`, `/startupz` and `/metrics`: plaintext and no records, for kubelets and Prometheus.
struct OpsAPI {
  let health: NodeHealth
  let metrics: PrometheusRegistry
  let usage: UsageScrapes

  func addRoutes(to router: Router<BasicRequestContext>) {
    get("/livez", router) { _ in response(health.liveness(now: .now)) }
    get("/readyz", router) { _ in response(health.readiness()) }
    get("/startupz", router) { _ in response(health.startup()) }
    get("/metrics", router) { request in
      let format = ExpositionFormat(accept: request.headers[.accept])
      let text = metrics.expose(as: format, adding: await usage.series())
      return Response(
        status: .ok, headers: [.contentType: format.contentType],
        body: ResponseBody(byteBuffer: ByteBuffer(string: text)))
    }
  }

  private func get(
    _ path: RouterPath, _ router: Router<BasicRequestContext>, _ answer: @escaping @Sendable (Request) async -> Response
  ) {
    router.serve(path, [.get: { request, _ in await answer(request) }]) { Self.text($0, $1) }
  }

  private func response(_ answer: ProbeAnswer) -> Response {
    switch answer {
    case .passing: Self.text(.ok, "ok")
    case .failing(let why): Self.text(.serviceUnavailable, why)
    }
  }

  static func forbidden(_ line: String) -> Response { text(.forbidden, line) }

  private static func text(_ status: HTTPResponse.Status, _ line: String) -> Response {
    Response(
      status: status, headers: [.contentType: "text/plain; charset=utf-8"],
      body: ResponseBody(byteBuffer: ByteBuffer(string: "\(line)\n")))
  }
}
