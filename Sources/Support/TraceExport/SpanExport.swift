import CoreMetrics
package import Logging
import NIOCore
import ServiceLifecycle
package import Telemetry

/// Exports a program's spans in the background. Nothing ever waits for it.
package final class SpanExport: Service {

  package let tracer: SpanTracer
  private let exporters: [any SpanExporter]
  private let settings: TraceSettings
  private let logger: Logger
  private let stopping = AsyncStream.makeStream(of: Void.self)

  private static let sentMetric = "proglog_trace_spans_sent_total"
  private static let lostMetric = "proglog_trace_spans_lost_total"
  package static let descriptions: [PrometheusRegistry.Description] = [
    .init(sentMetric, "Spans sent to the collector or written to the file."),
    .init(lostMetric, "Spans dropped because the queue was full or the collector did not accept them in time."),
  ]

  /// - Returns: nil when traces are off.
  /// - Throws: if a file in the settings cannot be used.
  package static func make(_ settings: TraceSettings, logger: Logger) throws(TraceSettingsError) -> SpanExport? {
    guard settings.isOn else { return nil }
    var exporters: [any SpanExporter] = []
    do {
      if let path = settings.file { exporters.append(try FileSpanExporter(path, resource: settings.resource)) }
    } catch {
      throw TraceSettingsError(description: "--traces-file \(settings.file ?? ""): \(error)")
    }
    do {
      if let collector = settings.collector {
        exporters.append(
          collector.encoding == .grpc
            ? try GRPCSpanExporter(collector, resource: settings.resource)
            : try HTTPSpanExporter(collector, resource: settings.resource))
      }
    } catch {
      throw TraceSettingsError(
        description:
          "cannot use the certificates for the trace collector (OTEL_EXPORTER_OTLP_CERTIFICATE, _CLIENT_CERTIFICATE, "
          + "_CLIENT_KEY): \(error)")
    }
    return SpanExport(exporters, settings: settings, logger: logger)
  }

  init(_ exporters: [any SpanExporter], settings: TraceSettings, logger: Logger) {
    self.exporters = exporters
    self.settings = settings
    self.logger = logger
    tracer = SpanTracer(sampler: settings.sampler, buffer: SpanBuffer(limits: settings.limits))
  }

  /// Makes ``run()`` send the remaining spans, for a few seconds at most, and return.
  package func stop() {
    tracer.buffer.finish()
    stopping.continuation.finish()
  }

  package func run() async {
    logger.info(
      "sending traces",
      metadata: ["to": "\(exporters.map(\.destination).joined(separator: ", "))", "ratio": "\(settings.sampler.ratio)"])
    await withGracefulShutdownHandler {
      await withTaskGroup(of: Void.self) { tasks in
        for exporter in exporters { tasks.addTask { await exporter.run() } }
        // Not a child task: when the time for shutting down is over, it is cancelled while the others still run.
        let work = Task { await self.send() }
        tasks.addTask { await self.wakeNowAndThen() }
        tasks.addTask {
          for await _ in self.stopping.stream {}
          try? await Task.sleep(for: self.settings.shutdownTimeout)
          work.cancel()
        }
        await withTaskCancellationHandler {
          await work.value
        } onCancel: {
          work.cancel()
        }
        tasks.cancelAll()
      }
    } onGracefulShutdown: {
      self.stop()
    }
  }

  private func wakeNowAndThen() async {
    while !Task.isCancelled {
      try? await Task.sleep(for: settings.interval)
      tracer.buffer.wake()
    }
  }

  /// Keeps count of what happened to the spans.
  private struct Account {
    /// Created here and not with the exporter: the metrics system may be bootstrapped later than the tracer.
    let sent = Counter(label: sentMetric)
    let lost = Counter(label: lostMetric)
    var dropped: UInt64 = 0
    /// By exporter.
    var isFailing: [Bool]
  }

  private func send() async {
    var account = Account(isFailing: exporters.map { _ in false })
    for await _ in tracer.buffer.wakeUps { await sendAll(&account) }
    await sendAll(&account)
  }

  private func sendAll(_ account: inout Account) async {
    while case let batch = tracer.buffer.takeBatch(), !batch.isEmpty {
      for (index, exporter) in exporters.enumerated() {
        let failure = await send(batch, to: exporter)
        let lost = failure?.lostSpans(of: batch.count) ?? 0
        account.sent.increment(by: batch.count - lost)
        account.lost.increment(by: lost)
        report(failure, of: exporter, wasFailing: account.isFailing[index])
        account.isFailing[index] = failure != nil
      }
    }
    let dropped = tracer.buffer.dropped
    account.lost.increment(by: Int64(dropped - account.dropped))
    account.dropped = dropped
  }

  private func send(_ spans: [FinishedSpan], to exporter: any SpanExporter) async -> ExportFailure? {
    let end = ContinuousClock.now + settings.exportTimeout
    var attempts = ExportAttempts()
    while true {
      do throws(ExportFailure) {
        try await exporter.export(spans)
        return nil
      } catch {
        guard !Task.isCancelled,
          let pause = attempts.pause(after: error, left: end - .now, random: .random(in: 0..<1)),
          (try? await Task.sleep(for: pause)) != nil
        else { return error }
      }
    }
  }

  /// Logs only changes: the first failure, and the first success after it.
  private func report(_ failure: ExportFailure?, of exporter: any SpanExporter, wasFailing: Bool) {
    guard (failure != nil) != wasFailing else { return }
    let destination: Logger.Metadata = ["to": "\(exporter.destination)"]
    if let failure {
      logger.warning("cannot send traces, dropping them", metadata: destination.merging(["error": "\(failure)"]) { $1 })
    } else {
      logger.notice("sending traces again", metadata: destination)
    }
  }
}

/// A file in the settings that cannot be used.
package struct TraceSettingsError: Error, CustomStringConvertible {
  package let description: String
}
