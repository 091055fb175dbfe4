import Basics
import FoundationEssentials
import Glibc
package import Logging

/// How log lines are written.
package enum LoggingFormat: String, CaseIterable, Sendable {
  /// Text where standard error is a terminal, JSON otherwise.
  case auto
  case text
  case json

  /// - Throws: ``UnknownOptionValue``, which lists the formats.
  package init(parsing text: String) throws(UnknownOptionValue) {
    guard let format = Self(rawValue: text.lowercased()) else {
      throw UnknownOptionValue(option: "log format", value: text, allowed: Self.allCases.map(\.rawValue))
    }
    self = format
  }

  /// Whether lines are for machines.
  package var usesJSON: Bool { self == .json || (self == .auto && !Self.isTerminal) }

  private static var isTerminal: Bool { isatty(STDERR_FILENO) == 1 }

  /// Makes this the format of every `Logger`. To be called once, before the first of them is made.
  package func bootstrap(level: Logger.Level, metadataProvider: Logger.MetadataProvider? = .traces) {
    let usesJSON = usesJSON
    // https://no-color.org
    let usesColor = Self.isTerminal && getenv("NO_COLOR") == nil
    LoggingSystem.bootstrap(
      { label, provider in
        var handler: any LogHandler =
          usesJSON ? JSONLogHandler(label: label) : TextLogHandler(label: label, usesColor: usesColor)
        handler.logLevel = level
        handler.metadataProvider = provider
        return handler
      }, metadataProvider: metadataProvider)
    SilenceWatch.report { [logger = Logger(label: "network")] connection, leftOut in
      logger.warning(
        "closed a connection whose packets are being dropped",
        metadata: [
          "purpose": "\(connection.purpose)", "peer": "\(connection.peer)", "left_out": "\(leftOut)",
          "what_to_do": "if this repeats while that machine runs, check the firewalls and NAT on the way to it",
        ])
    }
  }
}

extension Logger.Level {
  /// A level by its name, in any case; `warn` is `warning`.
  ///
  /// - Throws: ``UnknownOptionValue``, which lists the levels.
  package init(parsing text: String) throws(UnknownOptionValue) {
    let name = text.lowercased()
    guard let level = Self(rawValue: name == "warn" ? "warning" : name) else {
      throw UnknownOptionValue(option: "log level", value: text, allowed: Self.allCases.map(\.rawValue))
    }
    self = level
  }
}

/// A value that an option does not know.
package struct UnknownOptionValue: Error, Equatable, CustomStringConvertible {
  package let option: String
  package let value: String
  package let allowed: [String]

  package var description: String {
    "unknown \(self.option) '\(self.value)': allowed are \(self.allowed.joined(separator: ", "))"
  }
}

/// Where log lines go. A line is one call, and one write(2): lines of several threads or processes never mix.
package struct LogSink: Sendable {
  package let write: @Sendable ([UInt8]) -> Void

  package init(write: @escaping @Sendable ([UInt8]) -> Void) {
    self.write = write
  }

  /// Standard error. A line that it does not take is lost: there is nobody left to tell.
  package static let standardError = LogSink { line in
    var written = 0
    while written < line.count {
      let count = line.withUnsafeBytes { Glibc.write(STDERR_FILENO, $0.baseAddress! + written, $0.count - written) }
      if count < 0 && errno == EINTR { continue }
      guard count > 0 else { return }
      written += count
    }
  }
}

/// A point in time as log lines write it.
struct LogTimestamp: Sendable {
  /// Seconds since the epoch.
  let seconds: Int
  /// The milliseconds within the second, 0 to 999.
  let milliseconds: Int

  static func now() -> LogTimestamp {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return LogTimestamp(seconds: time.tv_sec, milliseconds: time.tv_nsec / 1_000_000)
  }

  /// RFC 3339 in UTC with milliseconds: `2026-01-02T03:04:05.678Z`.
  var rfc3339: String {
    // Foundation would cut the fraction off a Double, which is often a millisecond too early.
    let whole = Date(timeIntervalSince1970: TimeInterval(self.seconds)).formatted(.iso8601).dropLast()
    return "\(whole).\(String(1000 + self.milliseconds).dropFirst())Z"
  }
}

extension Logger.Metadata {
  /// Returns a log line's metadata: the handler's, overridden by the provider's, the statement's and the error, in that
  /// order. The error has the same keys as in swift-log's own handler.
  static func merged(base: Self, provider: Logger.MetadataProvider?, event: LogEvent) -> Self {
    var result = base
    if let provided = provider?.get() {
      result.merge(provided) { $1 }
    }
    if let explicit = event.metadata {
      result.merge(explicit) { $1 }
    }
    if let error = event.error {
      result["error.message"] = "\(error)"
      result["error.type"] = "\(String(reflecting: type(of: error)))"
    }
    return result
  }
}
