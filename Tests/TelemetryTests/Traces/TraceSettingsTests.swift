import Telemetry
import Testing
import Tracing

@testable import TraceExport

@Suite("OpenTelemetry's variables")
struct TraceSettingsTests {
  private func settings(
    _ environment: [String: String], file: String? = nil, warnings expected: [String] = []
  ) -> TraceSettings {
    var warnings: [String] = []
    let settings = TraceSettings(
      environment: environment, file: file, service: "logd", instance: "a", warnings: &warnings)
    #expect(warnings.count == expected.count, "\(warnings)")
    for (warning, start) in zip(warnings, expected) { #expect(warning.hasPrefix(start), "\(warning)") }
    return settings
  }

  @Test("traces are off until somebody names a place for them")
  func isOff() {
    #expect(!settings([:]).isOn)
    #expect(!settings(["OTEL_EXPORTER_OTLP_ENDPOINT": " "]).isOn)
    #expect(!settings(["OTEL_TRACES_SAMPLER": "always_on"]).isOn)
    #expect(!settings(["OTEL_EXPORTER_OTLP_ENDPOINT": "http://c:4318", "OTEL_TRACES_EXPORTER": "none"]).isOn)
    #expect(!settings(["OTEL_EXPORTER_OTLP_ENDPOINT": "http://c:4318", "OTEL_SDK_DISABLED": "True"], file: "x").isOn)
    #expect(settings(["OTEL_TRACES_EXPORTER": "otlp"]).isOn)
    #expect(settings([:], file: "traces.json").isOn)
  }

  @Test(
    "the collector's address",
    arguments: [
      ("http/protobuf", "OTEL_EXPORTER_OTLP_ENDPOINT", "http://c:4318", "http://c:4318/v1/traces (http/protobuf)"),
      ("", "OTEL_EXPORTER_OTLP_ENDPOINT", "https://c/base/", "https://c:443/base/v1/traces (http/protobuf)"),
      ("", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://c:4318", "http://c:4318/ (http/protobuf)"),
      ("http/json", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://[::1]/x", "http://[::1]:80/x (http/json)"),
      ("grpc", "OTEL_EXPORTER_OTLP_ENDPOINT", "http://c:4317", "http://c:4317 (grpc)"),
      ("grpc", "OTEL_EXPORTER_OTLP_ENDPOINT", "c:4317", "https://c:4317 (grpc)"),
      ("grpc", "OTEL_TRACES_EXPORTER", "otlp", "http://localhost:4317 (grpc)"),
      ("", "OTEL_TRACES_EXPORTER", "otlp", "http://localhost:4318/v1/traces (http/protobuf)"),
    ])
  func address(_ encoding: String, _ name: String, _ value: String, _ expected: String) {
    #expect(settings(["OTEL_EXPORTER_OTLP_PROTOCOL": encoding, name: value]).collector?.description == expected)
  }

  @Test(
    "a wrong destination turns the export off, and is not replaced by a default",
    arguments: [
      ("OTEL_EXPORTER_OTLP_ENDPOINT", "collector", "'collector' is not a valid URL, so no traces are sent"),
      ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://c:99999", "'http://c:99999' is not a valid URL"),
      ("OTEL_EXPORTER_OTLP_ENDPOINT", "htp://u:secret@c", "the value is not a valid URL"),
      ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "http", "unknown protocol 'http', so no traces are sent"),
    ])
  func wrongDestination(name: String, value: String, warning: String) {
    let environment = ["OTEL_TRACES_EXPORTER": "otlp", "OTEL_EXPORTER_OTLP_ENDPOINT": "http://all:1"]
    #expect(!settings(environment.merging([name: value]) { $1 }, warnings: ["\(name): \(warning)"]).isOn)
  }

  @Test("a query is sent and not shown, and choices may be written in capitals")
  func queryAndCapitals() {
    let settings = settings([
      "OTEL_EXPORTER_OTLP_ENDPOINT": "http://c/x?key=secret", "OTEL_EXPORTER_OTLP_PROTOCOL": "HTTP/JSON",
      "OTEL_TRACES_SAMPLER": "ALWAYS_OFF", "OTEL_TRACES_EXPORTER": "OTLP",
    ])
    #expect(settings.collector?.path == "/x/v1/traces?key=secret")
    #expect(settings.collector?.description == "http://c:80/x/v1/traces (http/json)")
    #expect(settings.sampler == Sampler(ratio: 0, followsParent: false))
  }

  @Test("names for traces alone win over those for all telemetry")
  func winsByName() {
    let collector = settings([
      "OTEL_EXPORTER_OTLP_ENDPOINT": "http://all:1", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "http://own:2/p",
      "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc", "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL": "http/json",
      "OTEL_EXPORTER_OTLP_HEADERS": "a=1", "OTEL_EXPORTER_OTLP_TRACES_HEADERS": "Api-Key=a%2Cb%3D, x = y ",
      "OTEL_EXPORTER_OTLP_TIMEOUT": "1", "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT": "250",
      "OTEL_EXPORTER_OTLP_COMPRESSION": "gzip",
    ]).collector
    #expect(collector?.description == "http://own:2/p (http/json)")
    #expect(collector?.headers == [.init(name: "api-key", value: "a,b="), .init(name: "x", value: "y")])
    #expect(collector?.timeout == .milliseconds(250))
    #expect(collector?.isCompressed == true)
  }

  @Test("a header that HTTP does not allow is left out, and the warning does not quote it")
  func invalidHeaders() {
    let name = "OTEL_EXPORTER_OTLP_HEADERS"
    let settings = settings(
      ["OTEL_TRACES_EXPORTER": "otlp", name: "a=secret%0A,b=sec\r\nret,Key: secret=,c=Bearer%20x"],
      warnings: [
        "\(name): entry 1 has a line end or another control character in its value; ignored",
        "\(name): entry 2 has a line end", "\(name): entry 3 has a key that is not a valid header name; ignored",
      ])
    #expect(settings.collector?.headers == [.init(name: "c", value: "Bearer x")])
  }

  @Test("what the spans are of, and which are kept")
  func resource() {
    let settings = settings([
      "OTEL_TRACES_EXPORTER": "otlp", "OTEL_SERVICE_NAME": "orders",
      "OTEL_RESOURCE_ATTRIBUTES": "service.name=x,deployment.environment=te%20st",
      "OTEL_TRACES_SAMPLER": "traceidratio",
      "OTEL_TRACES_SAMPLER_ARG": "0.25", "OTEL_BSP_MAX_QUEUE_SIZE": "100",
    ])
    let texts = settings.resource.map { "\($0.key)=\($0.value.toSpanAttribute())" }
    #expect(texts.contains { $0.contains("service.name") && $0.contains("orders") })
    #expect(texts.contains { $0.contains("deployment.environment") && $0.contains("te st") })
    #expect(texts.contains { $0.contains("service.instance.id") && $0.contains("\"a\"") })
    #expect(settings.sampler == Sampler(ratio: 0.25, followsParent: false))
    #expect(settings.limits.spans == 100 && settings.limits.batch == 100)
  }

  @Test("what cannot be understood is told by its variable and left out, and no secret with it")
  func warns() {
    let settings = settings(
      [
        "OTEL_EXPORTER_OTLP_ENDPOINT": "http://u:secret@c:4318", "OTEL_EXPORTER_OTLP_HEADERS": "secret",
        "OTEL_TRACES_SAMPLER": "sometimes", "OTEL_BSP_SCHEDULE_DELAY": "5s", "OTEL_BSP_MAX_QUEUE_SIZE": "-1",
        "OTEL_EXPORTER_OTLP_CLIENT_KEY": "key.pem", "OTEL_EXPORTER_OTLP_COMPRESSION": "zstd",
      ],
      warnings: [
        "OTEL_EXPORTER_OTLP_ENDPOINT: the user and password in the URL are ignored",
        "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: ignored",
        "OTEL_EXPORTER_OTLP_COMPRESSION: unknown compression 'zstd'",
        "OTEL_EXPORTER_OTLP_HEADERS: entry 1 is not KEY=VALUE",
        "OTEL_TRACES_SAMPLER: unknown sampler 'sometimes'", "OTEL_BSP_SCHEDULE_DELAY: '5s'",
        "OTEL_BSP_MAX_QUEUE_SIZE: '-1'",
      ])
    #expect(settings.collector?.description == "http://c:4318/v1/traces (http/protobuf)")
    #expect(settings.sampler == .always)
    #expect(settings.interval == .seconds(5))
    #expect(settings.collector?.privateKey == nil)
  }
}
