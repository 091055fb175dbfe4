import Basics

/// Cuts the input of `--input json` into the texts of its records: objects, each in one line or several, by themselves
/// or in arrays. Blanks, commas and Markdown fences between them are skipped, for they cannot be taken for a record.
///
/// It holds one record at most, so an array may be larger than the memory. A record is complete at its `}`. Its contents
/// are left to ``JSONTopicRecord``, except for the mistakes that would hide its end, or that the decoder cannot name.
///
/// ``JSONScanner`` finds the end of most records. It can neither pause nor forgive, so the others are read byte by byte.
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
    var position = 0
    while position < text.count {
      if case .betweenRecords = self.state, text[position] == UInt8(ascii: "{"), self.character.isEmpty,
        let record = text.withUnsafeBytes({ self.wholeRecord(in: .init(rebasing: $0[position...])) })
      {
        records.append(record)
        position += record.bytes.count
        continue
      }
      try self.read(text[position], into: &records)
      position += 1
      if case .string = self.state { position = self.keepPlainText(of: text, from: position) }
    }
    if let failure {
      self.place.column += 1
      throw self.error(.encoding(failure))
    }
    if chunk == nil { try self.finish() }
  }

  /// Takes the record at the start of `text` if it is strict JSON, complete and within the limit.
  private mutating func wholeRecord(in text: UnsafeRawBufferPointer) -> InputRecord? {
    var scanner = JSONScanner(.init(rebasing: text.prefix(self.limit)))
    do { try scanner.skipValue(levels: JSONTopicRecord.maximumDepth) } catch { return nil }
    let written = UnsafeRawBufferPointer(rebasing: text[..<scanner.index])
    var record = InputRecord(
      bytes: Array(written), place: TextPlace(line: self.place.line, column: self.place.column + 1))
    // The compiler makes vector instructions of this loop. The high bit is set by all bytes but printable ASCII.
    var unusual: UInt8 = 0
    for index in 0..<written.count { unusual |= written[index] | (written[index] &- UInt8(ascii: " ")) }
    if UTF8.isASCII(unusual) {
      self.place.column += written.count
      self.followsCarriageReturn = false
      return record
    }
    for (index, byte) in written.enumerated() {
      if !UTF8.isContinuation(byte) { self.place.column += 1 }
      if byte < UInt8(ascii: " ") { record.bytes[index] = UInt8(ascii: " ") }
      self.countLine(endingWith: byte)
    }
    return record
  }

  /// Takes the bytes of a string in one piece, up to the first that may end it or be a mistake. Most of a long record is such text.
  ///
  /// - Returns: the position of that byte.
  private mutating func keepPlainText(of text: [UInt8], from start: Int) -> Int {
    let end = start + min(text.count - start, self.limit - self.record.bytes.count)
    var position = start
    var continuations = 0
    while position < end {
      let byte = text[position]
      if byte < UInt8(ascii: " ") || byte == UInt8(ascii: "\"") { break }
      if byte == UInt8(ascii: "\\") {
        guard position + 1 < end, Self.canBeEscaped(text[position + 1]) else { break }
        position += 1
      }
      continuations &+= UTF8.isContinuation(byte) ? 1 : 0
      position += 1
    }
    self.record.bytes += text[start..<position]
    self.place.column += position - start - continuations
    return position
  }

  private static func canBeEscaped(_ byte: UInt8) -> Bool {
    switch Unicode.Scalar(byte) {
    case "\"", "\\", "/", "b", "f", "n", "r", "t", "u": true
    default: false
    }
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
    self.countLine(endingWith: byte)
  }

  /// Each of LF, CRLF and CR ends one line.
  private mutating func countLine(endingWith byte: UInt8) {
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
      self.record.bytes.removeAll(keepingCapacity: true)
      self.record.bytes.append(UInt8(ascii: "{"))
      self.record.place = self.place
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
    case "}", "]":
      self.depth -= 1
      // A comma after the last member is forgiven, as it is between records.
      if self.previous == ",", let comma = self.record.bytes.lastIndex(of: UInt8(ascii: ",")) {
        self.record.bytes[comma] = UInt8(ascii: " ")
      }
    case "," where self.previous == "[" || self.previous == "{": throw self.error(.unexpected(scalar))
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
    // A copy of the right size, so that the next record finds the buffer grown.
    records.append(InputRecord(bytes: self.record.bytes.withUnsafeBytes { Array($0) }, place: self.record.place))
    self.state = .betweenRecords
  }

  private mutating func readInString(_ byte: UInt8) throws(InvalidJSONInput) {
    switch (self.state, Unicode.Scalar(byte)) {
    case (_, "\n"), (_, "\r"): throw self.error(.unclosedString)
    case (_, let scalar) where scalar < " ": throw self.error(.controlInString(scalar))
    case (.escape, _):
      guard Self.canBeEscaped(byte) else { throw self.error(.unknownEscape) }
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
