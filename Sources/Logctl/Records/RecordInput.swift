import Basics

/// The bytes of one record, as they were read.
struct InputRecord: Equatable, Sendable {
  var bytes: [UInt8]
  /// Where it begins, for errors. Each argument counts as a line.
  var place = TextPlace()
}

/// The records to produce, from wherever they come.
enum RecordInput: AsyncSequence, Sendable {
  case values([String])
  case lines(of: InputFile, limit: Int)
  /// Lines of text that are converted to UTF-8: a key, a separator and a value, or JSON for a schema.
  case keyedLines(of: InputFile, limit: Int)
  case whole(InputFile, limit: Int)
  /// Each value is a line of JSON.
  case jsonValues([String], limit: Int)
  case json(InputFile, limit: Int)

  /// The input of one record is larger than a record may be.
  struct TooLarge: Error, CustomStringConvertible {
    let limit: Int

    var description: String { "the input is larger than \(self.limit) bytes: raise --max-record-bytes" }
  }

  /// Lets `body` iterate over JSON input without using it up. Of a pipe, it may see only the beginning.
  func preview(_ body: () async throws -> Void) async throws {
    switch self {
    case .json(let file, _): try await file.preview(body)
    case .jsonValues: try await body()
    case .values, .lines, .keyedLines, .whole: break
    }
  }

  func makeAsyncIterator() -> AsyncIterator {
    AsyncIterator(input: self)
  }

  struct AsyncIterator: AsyncIteratorProtocol {
    private let input: RecordInput
    private var lines: LineSplitter
    private var keyedLines: KeyedLineSplitter
    private var objects: JSONSplitter
    private var ready: ArraySlice<InputRecord> = []
    private var hasEnded = false
    private var linesRead = 0
    /// Thrown after the records before it, so that the size of a read does not decide which are appended.
    private var failure: (any Error)?

    init(input: RecordInput) {
      self.input = input
      let limit =
        switch input {
        case .values: 0
        case .lines(_, let limit), .keyedLines(_, let limit), .whole(_, let limit), .jsonValues(_, let limit),
          .json(_, let limit):
          limit
        }
      self.lines = LineSplitter(limit: limit)
      self.keyedLines = KeyedLineSplitter(limit: limit)
      self.objects = JSONSplitter(limit: limit)
    }

    mutating func next() async throws -> InputRecord? {
      try await self.fill()
      return self.ready.popFirst()
    }

    /// All records that have arrived, and at least one; `nil` at the end.
    mutating func nextRecords() async throws -> ArraySlice<InputRecord>? {
      try await self.fill()
      defer { self.ready = [] }
      return self.ready.isEmpty ? nil : self.ready
    }

    private mutating func fill() async throws {
      while self.ready.isEmpty, !self.hasEnded {
        switch self.input {
        case .values(let values):
          self.ready = self.numbered(values.map { Array($0.utf8) })
          self.hasEnded = true
        case .lines(let file, _):
          if let chunk = try await file.read() {
            self.ready = self.numbered(try self.lines.lines(in: chunk))
          } else {
            self.ready = self.numbered(self.lines.finish().map { [$0] } ?? [])
            self.hasEnded = true
          }
        case .keyedLines(let file, _):
          let chunk = try await file.read()
          var records: [InputRecord] = []
          do { try self.keyedLines.split(chunk, into: &records) } catch { self.failure = error }
          self.ready = records[...]
          self.hasEnded = self.failure != nil || chunk == nil
        case .whole(let file, let limit):
          self.ready = [InputRecord(bytes: try await Self.contents(of: file, limit: limit))]
          self.hasEnded = true
        case .jsonValues(let values, _): self.splitJSON([Array(values.joined(separator: "\n").utf8), nil])
        case .json(let file, _): self.splitJSON([try await file.read()])
        }
      }
      if self.ready.isEmpty, let failure = self.failure.take() { throw failure }
    }

    private mutating func numbered(_ lines: [[UInt8]]) -> ArraySlice<InputRecord> {
      defer { self.linesRead += lines.count }
      return zip(lines, (self.linesRead + 1)...).map { InputRecord(bytes: $0, place: TextPlace(line: $1)) }[...]
    }

    /// - Parameter chunks: `nil` stands for the end of the input.
    private mutating func splitJSON(_ chunks: [[UInt8]?]) {
      var records: [InputRecord] = []
      do throws(InvalidJSONInput) {
        for chunk in chunks { try self.objects.split(chunk, into: &records) }
      } catch {
        self.failure = error
      }
      self.ready = records[...]
      self.hasEnded = self.failure != nil || chunks.contains(nil)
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

/// A line longer than a record may be.
struct LineTooLong: Error, Equatable, CustomStringConvertible {
  /// From 1.
  let line: Int
  let limit: Int

  var description: String {
    "line \(self.line) is longer than \(self.limit) bytes: raise --max-record-bytes, or send the input with --whole"
  }
}

extension LineSplitter {
  /// The lines that end in `chunk`.
  mutating func lines(in chunk: [UInt8]) throws(LineTooLong) -> [[UInt8]] {
    self.append(chunk)
    var lines: [[UInt8]] = []
    do {
      while let line = try self.next() { lines.append(line) }
    } catch {
      throw LineTooLong(line: error.line, limit: error.limit)
    }
    return lines
  }
}
