import Glibc
import Synchronization
import Telemetry

/// Appends OTLP JSON, one line per batch, as the collector's own file exporter does. Meant for debugging.
final class FileSpanExporter: SpanExporter {
  /// So that forgotten tracing cannot fill the disk that also holds the log.
  static let maximumBytes = 256 << 20

  let destination: String
  private let resource: [FinishedSpan.Attribute]
  private let descriptor: Int32
  private let written: Mutex<Int>
  private let maximumBytes: Int

  init(_ path: String, resource: [FinishedSpan.Attribute], maximumBytes: Int = maximumBytes) throws(ExportFailure) {
    destination = path
    self.resource = resource
    self.maximumBytes = maximumBytes
    descriptor = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o640)
    guard descriptor >= 0 else { throw Self.failure("cannot open it") }
    written = Mutex(max(0, Int(lseek(descriptor, 0, SEEK_END))))
  }

  deinit { close(descriptor) }

  func export(_ spans: [FinishedSpan]) async throws(ExportFailure) {
    let line = OTLPWriter.write(.json, spans, of: resource) + [UInt8(ascii: "\n")]
    let hasSpace = written.withLock { written in
      guard written + line.count <= maximumBytes else { return false }
      written += line.count
      return true
    }
    guard hasSpace else {
      throw ExportFailure(
        description: "the file has reached its limit of \(maximumBytes >> 20) MiB; move it away and restart",
        mayPass: false)
    }
    var rest = line[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
      if count < 0 && errno == EINTR { continue }
      guard count > 0 else { throw Self.failure("cannot write to it") }
      rest = rest.dropFirst(count)
    }
  }

  private static func failure(_ what: String) -> ExportFailure {
    ExportFailure(description: "\(what): \(String(cString: strerror(errno)))", mayPass: false)
  }
}
