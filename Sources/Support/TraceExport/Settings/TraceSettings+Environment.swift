import Telemetry
import Tracing

/// OpenTelemetry's variables, which all programs of a machine may share (specification/configuration/sdk-environment-variables.md). As
/// the specification demands, an invalid value is reported and ignored: it must not keep a program from starting. An
/// invalid destination turns the export off.
extension TraceSettings {
  /// - Parameters:
  ///   - file: from the program's own option.
  ///   - service: the program's name, unless a variable sets another.
  ///   - instance: tells several processes of the same program apart.
  ///   - warnings: gets a line for each value that was ignored.
  package init(
    environment: [String: String], file: String? = nil, service: String, instance: String? = nil,
    warnings: inout [String]
  ) {
    self.init()
    var variables = OpenTelemetryVariables(environment)
    defer { warnings += variables.warnings }
    guard !variables.bool("OTEL_SDK_DISABLED") else { return }
    self.file = file
    if Self.exports(&variables) { collector = Collector(&variables) }
    guard isOn else { return }
    sampler = Self.sampler(&variables)
    resource = Self.resource(&variables, service: service, instance: instance)
    interval = variables.milliseconds("OTEL_BSP_SCHEDULE_DELAY", atLeast: 1) ?? interval
    exportTimeout = variables.milliseconds("OTEL_BSP_EXPORT_TIMEOUT", atLeast: 1) ?? exportTimeout
    limits.spans = variables.integer("OTEL_BSP_MAX_QUEUE_SIZE", in: 1...1_000_000) ?? limits.spans
    let batch = variables.integer("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", in: 1...100_000) ?? limits.batch
    limits.batch = min(batch, limits.spans)
  }

  /// Whether to send spans to a collector: if its address is set, or the exporter is chosen by name.
  private static func exports(_ variables: inout OpenTelemetryVariables) -> Bool {
    let chosen = variables.list("OTEL_TRACES_EXPORTER").map { $0.lowercased() }
    for name in chosen where name != "otlp" && name != "none" {
      variables.warn(
        "OTEL_TRACES_EXPORTER", "unknown exporter '\(name)'; use otlp or none, or --traces-file")
    }
    if chosen.contains("otlp") { return true }
    guard chosen.isEmpty else { return false }
    return variables["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] != nil || variables["OTEL_EXPORTER_OTLP_ENDPOINT"] != nil
  }

  private static func sampler(_ variables: inout OpenTelemetryVariables) -> Sampler {
    let name = "OTEL_TRACES_SAMPLER"
    guard let chosen = variables[name]?.lowercased() else { return .always }
    let followsParent = chosen.hasPrefix("parentbased_")
    switch followsParent ? String(chosen.dropFirst("parentbased_".count)) : chosen {
    case "always_on": return Sampler(ratio: 1, followsParent: followsParent)
    case "always_off": return Sampler(ratio: 0, followsParent: followsParent)
    case "traceidratio":
      return Sampler(ratio: variables.ratio("OTEL_TRACES_SAMPLER_ARG") ?? 1, followsParent: followsParent)
    default:
      variables.warn(
        name,
        "unknown sampler '\(chosen)'; use always_on, always_off or traceidratio, with or without the prefix parentbased_"
      )
      return .always
    }
  }

  private static func resource(
    _ variables: inout OpenTelemetryVariables, service: String, instance: String?
  ) -> [FinishedSpan.Attribute] {
    var values = [
      "service.name": service, "service.version": BuildVersion.current, "telemetry.sdk.name": "proglog",
      "telemetry.sdk.language": "swift", "telemetry.sdk.version": BuildVersion.current,
    ]
    values["service.instance.id"] = instance
    for (key, value) in variables.pairs("OTEL_RESOURCE_ATTRIBUTES") { values[key] = value }
    if let name = variables["OTEL_SERVICE_NAME"] { values["service.name"] = name }
    return values.sorted { $0.key < $1.key }.map { ($0.key, .string($0.value)) }
  }
}
