import Basics

extension Collector {
  /// Each variable has a name for all kinds of telemetry, and one for traces alone, which takes precedence.
  ///
  /// - Returns: nil if the protocol or the endpoint is wrong. With a default in their place, spans and API keys would go to a
  ///   destination that the user did not choose.
  init?(_ variables: inout OpenTelemetryVariables) {
    encoding = .protobuf
    if let (name, text) = variables.exporter("PROTOCOL") {
      guard let known = Encoding(rawValue: text.lowercased()) else {
        let names = Encoding.allCases.map(\.rawValue).joined(separator: ", ")
        variables.warn(name, "unknown protocol '\(text)', so no traces are sent; use one of \(names)")
        return nil
      }
      encoding = known
    }
    isSecure = false
    host = "localhost"
    port = encoding == .grpc ? 4317 : 4318
    path = "/v1/traces"
    guard readEndpoint(&variables) else { return nil }
    func value(_ suffix: String) -> String? { variables.exporter(suffix)?.value }
    authorities = value("CERTIFICATE")
    certificate = value("CLIENT_CERTIFICATE")
    privateKey = value("CLIENT_KEY")
    if (certificate == nil) != (privateKey == nil) {
      variables.warn(
        "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE",
        "ignored, because certificate and OTEL_EXPORTER_OTLP_CLIENT_KEY must be set together")
      (certificate, privateKey) = (nil, nil)
    }
    switch value("COMPRESSION")?.lowercased() {
    case "gzip"?: isCompressed = true
    case nil, "none"?: break
    case let name?: variables.warn("OTEL_EXPORTER_OTLP_COMPRESSION", "unknown compression '\(name)'; use gzip or none")
    }
    let general = variables.headers("OTEL_EXPORTER_OTLP_HEADERS")
    let own = variables.headers("OTEL_EXPORTER_OTLP_TRACES_HEADERS")
    headers = (own.isEmpty ? general : own).map { Header(name: $0.key.lowercased(), value: $0.value) }
    timeout =
      variables.milliseconds("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", atLeast: 1)
      ?? variables.milliseconds("OTEL_EXPORTER_OTLP_TIMEOUT", atLeast: 1) ?? timeout
  }

  /// - Returns: false if the endpoint is set and cannot be used.
  private mutating func readEndpoint(_ variables: inout OpenTelemetryVariables) -> Bool {
    guard let (name, text) = variables.exporter("ENDPOINT") else { return true }
    // gRPC clients also accept an address without a scheme.
    let hasScheme = text.contains("://")
    let isInsecure =
      variables.bool("OTEL_EXPORTER_OTLP_TRACES_INSECURE") || variables.bool("OTEL_EXPORTER_OTLP_INSECURE")
    guard let url = HTTPURL(hasScheme || encoding != .grpc ? text : "\(isInsecure ? "http" : "https")://\(text)") else {
      // Without what may be a password.
      let shown = text.contains("@") ? "the value" : "'\(text)'"
      variables.warn(name, "\(shown) is not a valid URL, so no traces are sent; write it as http://collector:\(port)")
      return false
    }
    if url.login != nil {
      variables.warn(name, "the user and password in the URL are ignored; use OTEL_EXPORTER_OTLP_HEADERS")
    }
    (isSecure, host, port) = (url.usesTLS, url.host, url.port)
    guard encoding != .grpc else { return true }
    // The endpoint for traces is used as is; the general one is a base URL, with a path for each kind of telemetry.
    let base = url.path
    let isOwn = name.contains("_TRACES_")
    path = isOwn ? (base.isEmpty ? "/" : base) : (base.hasSuffix("/") ? base : base + "/") + "v1/traces"
    if let query = url.query { path += "?\(query)" }
    return true
  }
}
