/// Cuts the input of `--input json` into the texts of its records: objects, each in one line or several, by themselves
/// or in arrays. Blanks, commas and Markdown fences between them are skipped, for they cannot be taken for a record.
///
/// Looks at each byte once and holds one record at most, so an array may be larger than the memory. A record is
/// complete at its `}`. Its contents are left to ``JSONTopicRecord``, except for the mistakes that would hide its end,
/// or that the decoder cannot name.
struct JSONSplitter {
  private enum State {
    case betweenRecords
    /// In the backticks or tildes of a fence.
    case fence(marks: Int, start: TextPlace)
    /// In the name of a language after a fence.
    case fenceLanguage
    case record
    case string
    /// After a backslash in a string.
    case escape
  }

  private static let fenceMarks = 3
  private static let longestCharacterBytes = 4

  private let limit: Int
  private var transcoder = TextTranscoder()
  private var state = State.betweenRecords
  /// The position of the character that is being read; the column is 0 before the first one of a line.
  private var place = TextPlace(line: 1, column: 0)
  private var followsCarriageReturn = false
  /// The first bytes of a character outside strings that has several.
  private var character: [UInt8] = []
  private var arrayStart: TextPlace?

  private var record = InputRecord(bytes: [])
  /// Brackets of the record that are open.
  private var depth = 0
  /// The record's last character outside strings that is not a blank.
  private var previous: Unicode.Scalar = "{"

  /// - Parameter limit: in bytes, of a record's text in UTF-8.
  init(limit: Int) {
    self.limit = limit
  }

  /// Appends the records that end in `chunk`; after a failure, those before it.
  ///
  /// - Parameter chunk: `nil` at the end of the input.
  mutating func split(_ chunk: [UInt8]?, into records: inout [InputRecord]) throws(InvalidJSONInput) {
    var text: [UInt8] = []
    var failure: TextTranscoder.Failure?
    do { try self.transcoder.transcode(chunk, into: &text) } catch { failure = error }
    for byte in text { try self.read(byte, into: &records) }
    if let failure {
      self.place.column += 1
      throw self.error(.encoding(failure))
    }
    if chunk == nil { try self.finish() }
  }

  private func finish() throws(InvalidJSONInput) {
    guard self.character.isEmpty else { throw self.error(.notUTF8) }
    guard self.depth == 0 else { throw self.error(.unclosedRecord(next: nil), at: self.record.place) }
    if case .fence(..<Self.fenceMarks, let start) = self.state { throw self.error(.brokenFence, at: start) }
    if let start = self.arrayStart { throw self.error(.unclosedArray, at: start) }
  }

  private mutating func read(_ byte: UInt8, into records: inout [InputRecord]) throws(InvalidJSONInput) {
    if !UTF8.isContinuation(byte) { self.place.column += 1 }
    switch self.state {
    case .string, .escape: try self.readInString(byte)
    default: if let scalar = try self.character(endingWith: byte) { try self.read(scalar, into: &records) }
    }
    // Each of LF, CRLF and CR ends one line.
    let isCarriageReturn = byte == UInt8(ascii: "\r")
    if isCarriageReturn || byte == UInt8(ascii: "\n") {
      if isCarriageReturn || !self.followsCarriageReturn { self.place.line += 1 }
      self.place.column = 0
    }
    self.followsCarriageReturn = isCarriageReturn
  }

  /// `nil` while more bytes of the character are to come.
  private mutating func character(endingWith byte: UInt8) throws(InvalidJSONInput) -> Unicode.Scalar? {
    if UTF8.isASCII(byte), self.character.isEmpty { return Unicode.Scalar(byte) }
    self.character.append(byte)
    let length = (~self.character[0]).leadingZeroBitCount
    if self.character.count < min(length, Self.longestCharacterBytes), !UTF8.isASCII(byte) { return nil }
    guard let scalar = String(validating: self.character, as: UTF8.self)?.unicodeScalars.first else {
      throw self.error(.notUTF8)
    }
    self.character = []
    // Editors do not show a byte order mark.
    if scalar == "\u{FEFF}" { self.place.column -= 1 }
    return scalar
  }

  private mutating func read(_ scalar: Unicode.Scalar, into records: inout [InputRecord]) throws(InvalidJSONInput) {
    switch self.state {
    case .record: return try self.readInRecord(scalar, into: &records)
    case .fence(let marks, let start):
      if scalar == "`" || scalar == "~" {
        self.state = .fence(marks: marks + 1, start: start)
        return
      }
      guard marks >= Self.fenceMarks else { throw self.error(.brokenFence, at: start) }
      self.state = .fenceLanguage
      fallthrough
    case .fenceLanguage:
      switch scalar {
      case "a"..."z", "A"..."Z", "0"..."9", "-", " ": return
      default: self.state = .betweenRecords
      }
    case .betweenRecords, .string, .escape: break
    }
    try self.readBetweenRecords(scalar)
  }

  private mutating func readBetweenRecords(_ scalar: Unicode.Scalar) throws(InvalidJSONInput) {
    switch scalar {
    case "{":
      self.record = InputRecord(bytes: [UInt8(ascii: "{")], place: self.place)
      (self.state, self.depth, self.previous) = (.record, 1, scalar)
    case "[":
      guard self.arrayStart == nil else { throw self.error(.nestedArray) }
      self.arrayStart = self.place
    case "]" where self.arrayStart != nil: self.arrayStart = nil
    case "`", "~": self.state = .fence(marks: 1, start: self.place)
    // The second is what `jq --seq` puts before each record (RFC 7464).
    case ",", "\u{1E}": break
    default: guard Self.isBlank(scalar) else { throw self.error(.noRecord(scalar)) }
    }
  }

  private mutating func readInRecord(
    _ scalar: Unicode.Scalar, into records: inout [InputRecord]
  ) throws(InvalidJSONInput) {
    if Self.isBlank(scalar) { return try self.keep(UInt8(ascii: " ")) }
    switch scalar {
    case "}", "]": self.depth -= 1
    case ":", ",": break
    case "#", "/": throw self.error(.unexpected(scalar))
    case "{":
      // Else a record that lacks its end would take all that follow for its parts, and the error would come late.
      guard self.previous == ":" || self.previous == "[" || self.previous == "," else {
        throw self.error(.unclosedRecord(next: self.place), at: self.record.place)
      }
      self.depth += 1
    case _ where self.previous == "\"": throw self.error(.textAfterString)
    case "\"": self.state = .string
    case _ where self.previous == "{": throw self.error(.unexpected(scalar))
    case "[": self.depth += 1
    // The characters of numbers, and of true, false and null.
    case "0"..."9", "-", "+", ".", "E", "a", "e", "f", "l", "n", "r", "s", "t", "u": break
    default: throw self.error(.unexpected(scalar))
    }
    self.previous = scalar
    try self.keep(UInt8(ascii: scalar))
    guard self.depth == 0 else { return }
    records.append(self.record)
    (self.state, self.record) = (.betweenRecords, InputRecord(bytes: []))
  }

  private mutating func readInString(_ byte: UInt8) throws(InvalidJSONInput) {
    switch (self.state, Unicode.Scalar(byte)) {
    case (_, "\n"), (_, "\r"): throw self.error(.unclosedString)
    case (_, let scalar) where scalar < " ": throw self.error(.controlInString(scalar))
    case (.escape, _):
      guard #""\/bfnrtu"#.utf8.contains(byte) else { throw self.error(.unknownEscape) }
      self.state = .string
    case (_, "\\"): self.state = .escape
    case (_, "\""): self.state = .record
    default: break
    }
    try self.keep(byte)
  }

  private mutating func keep(_ byte: UInt8) throws(InvalidJSONInput) {
    guard self.record.bytes.count < self.limit else {
      throw self.error(.tooLong(limit: self.limit), at: self.record.place)
    }
    self.record.bytes.append(byte)
  }

  /// With those that web pages leave in copied text, and the byte order marks of files that were joined.
  private static func isBlank(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar {
    case " ", "\t"..."\r", "\u{200B}", "\u{FEFF}": true
    default: !scalar.isASCII && scalar.properties.isWhitespace
    }
  }

  private func error(_ cause: InvalidJSONInput.Cause, at place: TextPlace? = nil) -> InvalidJSONInput {
    InvalidJSONInput(place: place ?? TextPlace(line: self.place.line, column: max(self.place.column, 1)), cause: cause)
  }
}
