import FoundationEssentials
import Logging
import Telemetry
import TraceExport
import Tracing

/// Traces a whole command; its calls, here and on the servers, are children of its span.
enum CommandTrace {
  /// Runs `body`, and then exports its trace, which takes a few seconds at most.
  ///
  /// - Parameter file: in addition to the destination in OpenTelemetry's variables, if there is one.
  static func following(file: String?, _ body: () async throws -> Void) async throws {
    var warnings: [String] = []
    let settings = TraceSettings(
      environment: ProcessInfo.processInfo.environment, file: file, service: "logctl", warnings: &warnings)
    for warning in warnings { Terminal.complain(warning) }
    guard let export = try SpanExport.make(settings, logger: Self.logger) else { return try await body() }
    InstrumentationSystem.bootstrap(export.tracer)
    async let sending: Void = export.run()
    let result: Result<Void, any Error>
    do {
      // Only the command's name: the other arguments may contain records.
      let name = "logctl \(CommandLine.arguments.dropFirst().first ?? "")"
      result = .success(try await export.tracer.withSpan(name) { _ in try await body() })
    } catch {
      result = .failure(error)
    }
    export.stop()
    await sending
    try result.get()
  }

  /// Only warnings, as standard error is for the command's own messages.
  private static var logger: Logger {
    var logger = Logger(label: "logctl") { TextLogHandler(label: $0, usesColor: false) }
    logger.logLevel = .warning
    return logger
  }
}
