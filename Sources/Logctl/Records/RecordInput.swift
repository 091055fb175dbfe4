import Dispatch
import Glibc

/// The values to produce, from wherever they come.
enum RecordInput: AsyncSequence, Sendable {
  case values([String])
  case lines(of: InputFile, limit: Int)
  case whole(InputFile, limit: Int)

  /// The input of one record is larger than a record may be.
  struct TooLarge: Error, CustomStringConvertible {
    let limit: Int

    var description: String { "the input is larger than \(self.limit) bytes: raise --max-record-bytes" }
  }

  func makeAsyncIterator() -> AsyncIterator {
    AsyncIterator(input: self)
  }

  struct AsyncIterator: AsyncIteratorProtocol {
    private let input: RecordInput
    private var splitter: LineSplitter
    private var ready: ArraySlice<[UInt8]> = []
    private var hasEnded = false

    init(input: RecordInput) {
      self.input = input
      if case .lines(_, let limit) = input {
        self.splitter = LineSplitter(limit: limit)
      } else {
        self.splitter = LineSplitter(limit: 0)
      }
    }

    mutating func next() async throws -> [UInt8]? {
      try await self.fill()
      return self.ready.popFirst()
    }

    private mutating func fill() async throws {
      while self.ready.isEmpty, !self.hasEnded {
        switch self.input {
        case .values(let values):
          self.ready = values.map { Array($0.utf8) }[...]
          self.hasEnded = true
        case .lines(let file, _):
          if let chunk = try await file.read() {
            self.ready = try self.splitter.lines(in: chunk)[...]
          } else {
            self.ready = self.splitter.finish().map { [$0] } ?? []
            self.hasEnded = true
          }
        case .whole(let file, let limit):
          self.ready = [try await Self.contents(of: file, limit: limit)]
          self.hasEnded = true
        }
      }
    }

    private static func contents(of file: InputFile, limit: Int) async throws -> [UInt8] {
      var contents: [UInt8] = []
      while let chunk = try await file.read() {
        contents += chunk
        guard contents.count <= limit else { throw TooLarge(limit: limit) }
      }
      return contents
    }
  }
}

/// A file or standard input, read in pieces.
final class InputFile: Sendable {
  /// The size of a pipe's buffer on Linux.
  private static let chunkBytes = 64 * 1024

  private let name: String
  private let descriptor: Int32
  /// A read may wait for a person's typing. It must not hold one of the few threads that run tasks, on which answers
  /// are waited for at the same time.
  private let queue = DispatchQueue(label: "logctl.input")

  /// - Parameter path: `nil` for standard input.
  init(path: String?) throws(SystemError) {
    guard let path else {
      self.name = "standard input"
      self.descriptor = STDIN_FILENO
      return
    }
    self.name = path
    self.descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard self.descriptor >= 0 else { throw SystemError(action: "cannot open \(path)", code: errno) }
  }

  deinit {
    if self.descriptor != STDIN_FILENO { close(self.descriptor) }
  }

  /// The next bytes; `nil` at the end.
  func read() async throws -> [UInt8]? {
    try await withCheckedThrowingContinuation { continuation in
      self.queue.async { continuation.resume(with: Result { try self.readBlocking() }) }
    }
  }

  private func readBlocking() throws -> [UInt8]? {
    while true {
      var code: Int32 = 0
      let chunk = [UInt8](unsafeUninitializedCapacity: Self.chunkBytes) { buffer, count in
        let result = Glibc.read(self.descriptor, buffer.baseAddress, buffer.count)
        code = result < 0 ? errno : 0
        count = max(result, 0)
      }
      if code == 0 { return chunk.isEmpty ? nil : chunk }
      guard code == EINTR else { throw SystemError(action: "cannot read \(self.name)", code: code) }
    }
  }
}

/// A line longer than a record may be.
struct LineTooLong: Error, Equatable, CustomStringConvertible {
  /// From 1.
  let line: Int
  let limit: Int

  var description: String {
    "line \(self.line) is longer than \(self.limit) bytes: raise --max-record-bytes, or send the input with --whole"
  }
}

/// Cuts bytes into lines at `\n`, which is not part of them; all other bytes are. Holds one line at most.
struct LineSplitter {
  private let limit: Int
  private var partial: [UInt8] = []
  private var lineNumber = 1

  init(limit: Int) {
    self.limit = limit
  }

  /// The lines that end in `chunk`.
  mutating func lines(in chunk: [UInt8]) throws(LineTooLong) -> [[UInt8]] {
    var lines: [[UInt8]] = []
    var rest = chunk[...]
    while let end = Self.endOfLine(in: rest) {
      try self.append(rest[..<end])
      lines.append(self.partial)
      self.partial = []
      self.lineNumber += 1
      rest = rest[(end + 1)...]
    }
    try self.append(rest)
    return lines
  }

  /// The last line, if the input does not end with `\n`.
  mutating func finish() -> [UInt8]? {
    defer { self.partial = [] }
    return self.partial.isEmpty ? nil : self.partial
  }

  /// `firstIndex(of:)` takes the bytes one by one, and is most of the work for long lines.
  private static func endOfLine(in bytes: ArraySlice<UInt8>) -> Int? {
    bytes.withUnsafeBytes { buffer in
      guard let start = buffer.baseAddress, let end = memchr(start, Int32(UInt8(ascii: "\n")), buffer.count) else {
        return nil
      }
      return bytes.startIndex + start.distance(to: UnsafeRawPointer(end))
    }
  }

  private mutating func append(_ bytes: ArraySlice<UInt8>) throws(LineTooLong) {
    guard self.partial.count + bytes.count <= self.limit else {
      throw LineTooLong(line: self.lineNumber, limit: self.limit)
    }
    self.partial += bytes
  }
}
