import Glibc
import Mirror
import ProgLogClient

/// The reader of standard output went away.
struct OutputClosed: Error {}

/// Adds context to another error, which decides the exit code.
protocol WrappingError: Error {
  var cause: any Error { get }
}

/// A system call's failure.
struct SystemError: Error, CustomStringConvertible {
  let action: String
  let code: Int32

  var description: String { "\(self.action): \(String(cString: strerror(self.code)).lowercased())" }
}

/// Standard output and standard error.
enum Terminal {
  /// Swift 6.3 crashes in optimised code that binds a bare function to a task-local value (swiftlang/swift#88321).
  struct Capture {
    let write: @Sendable ([UInt8]) -> Void
  }

  /// Takes the place of both streams, for a test that runs a command in its own process.
  @TaskLocal static var capture: Capture?

  static func isTerminal(_ descriptor: Int32) -> Bool { isatty(descriptor) == 1 }

  /// Linux's `F_SETPIPE_SZ`, which Swift does not import.
  private static let setPipeSize: Int32 = 1031

  /// The kernel rounds the size up to whole pages. Does nothing if it refuses, or if the descriptor is no pipe.
  static func resizePipe(_ descriptor: Int32, to bytes: Int) { _ = fcntl(descriptor, self.setPipeSize, Int32(bytes)) }

  /// One line on standard error. If it cannot be written there is no other place to tell.
  static func complain(_ message: String) {
    try? self.write(Array("\(ProgramName.current.rawValue): \(message)\n".utf8), to: STDERR_FILENO)
  }

  /// One line on standard output.
  ///
  /// - Throws: ``OutputClosed`` or ``SystemError``.
  static func say(_ line: String) throws {
    try self.write(Array("\(line)\n".utf8), to: STDOUT_FILENO)
  }

  /// - Throws: ``OutputClosed`` or ``SystemError``.
  static func write(_ bytes: [UInt8], to descriptor: Int32) throws {
    if let capture { return capture.write(bytes) }
    var written = 0
    while written < bytes.count {
      let count = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress! + written, $0.count - written) }
      if count >= 0 {
        written += count
      } else if errno == EPIPE {
        throw OutputClosed()
      } else if errno != EINTR {
        throw SystemError(action: "cannot write the output", code: errno)
      }
    }
  }
}

/// Standard output, gathered into large writes unless somebody waits for each line.
struct Output {
  /// Enough that writing costs little beside the network.
  private static let flushBytes = 64 * 1024

  private let isImmediate: Bool
  private var pending: [UInt8] = []

  /// - Parameter isLive: whether lines must be seen as they come, as on a terminal.
  init(isLive: Bool) {
    self.isImmediate = isLive || Terminal.isTerminal(STDOUT_FILENO)
  }

  mutating func write(_ bytes: [UInt8]) throws { try self.write { $0 += bytes } }

  /// - Parameter append: adds its bytes to those that wait.
  mutating func write(_ append: (inout [UInt8]) -> Void) throws {
    append(&self.pending)
    if self.isImmediate || self.pending.count >= Self.flushBytes { try self.flush() }
  }

  mutating func flush() throws {
    defer { self.pending.removeAll(keepingCapacity: true) }
    try Terminal.write(self.pending, to: STDOUT_FILENO)
  }
}

/// Columns for people.
enum TextTable {
  /// Each row's cells in columns as wide as their widest cell, two blanks apart; nothing is filled up at a line's end.
  ///
  /// - Parameter rows: all of the same number of cells.
  static func text(_ rows: [[String]]) -> String {
    let columns = rows.first?.count ?? 0
    let widths = (0..<columns).map { column in rows.map { $0[column].count }.max() ?? 0 }
    return rows.map { row in
      let cells = zip(row, widths).map { $0 + String(repeating: " ", count: $1 - $0.count) }
      let line = cells.joined(separator: "  ")
      return line.prefix(through: line.lastIndex { $0 != " " } ?? line.startIndex) + "\n"
    }.joined()
  }
}

/// Exit codes, a promise to scripts. Usage errors exit with ArgumentParser's 64 (EX_USAGE of sysexits.h).
enum FailureCode: Int32, CaseIterable {
  case other = 1
  case unreachable = 3
  case outOfRange = 4
  case outcomeUnknown = 5
  case notWorking = 6
  case unexpectedEnd = 7

  init(_ error: any Error) {
    if let wrapper = error as? any WrappingError {
      self.init(wrapper.cause)
      return
    }
    if let cause = (error as? MirrorError)?.cause {
      self.init(cause)
      return
    }
    if error is UnexpectedEndError {
      self = .unexpectedEnd
      return
    }
    switch error as? AdminError {
    case .outcomeUnknown:
      self = .outcomeUnknown
      return
    case .failed(let cause):
      self.init(cause)
      return
    case .refused, .notLeader, nil: break
    }
    switch error as? ProgLogError {
    case .unreachable, .unavailable, .deadlineExceeded: self = .unreachable
    case .outOfRange: self = .outOfRange
    case .outcomeUnknown: self = .outcomeUnknown
    // The error takes this form when there are several partitions; the message names the one concerned.
    case .server(let error) where error.code == "OUT_OF_RANGE": self = .outOfRange
    case .producerFailed(let failure): self = failure.recordsInDoubt > 0 ? .outcomeUnknown : .other
    case .invalidAddress, .invalidTLS, .notLeader, .closed, .server, .protocolViolation, nil: self = .other
    }
  }

  private var meaning: String {
    switch self {
    case .other: "failed or refused"
    case .unreachable: "no server reached, or no answer in time"
    case .outOfRange: "offset out of range"
    case .outcomeUnknown: "answer lost, the change may have been made"
    case .notWorking: "the cluster has no leader or no quorum"
    case .unexpectedEnd: "a partition does not end where expected"
    }
  }

  static var summary: String {
    (["0 done"] + self.allCases.map { "\($0.rawValue) \($0.meaning)" } + ["64 wrong usage"]).joined(separator: "; ")
  }
}
