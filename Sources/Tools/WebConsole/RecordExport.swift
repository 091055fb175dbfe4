import FoundationEssentials
import HTTPTypes
import ProgLogAPI
import ProgLogClient
import Schemas

/// Writes records that a search has found as the lines of a file, a piece at a time.
struct RecordExport: Sendable {
  enum Format: String, Decodable, Sendable {
    case jsonl
    case csv
  }

  struct Question: Decodable, Sendable {
    var topic: String
    var partition: UInt32
    /// Ascending.
    var offsets: [UInt64]
    var format: Format
    /// The piece begins the file.
    var isFirst = false
    var hasNumericKeys = false
  }

  struct Piece: Encodable, Sendable {
    var text = ""
    /// The page asks again for the offsets behind these.
    var handled = 0
    /// Fewer than were handled if records are gone.
    var written = 0
    var undecoded = 0
  }

  typealias JSONLine = @Sendable (ConsumedRecord, _ key: DecodeResult, _ value: DecodeResult) throws -> String

  static let maximumOffsets = 1_000
  /// A piece ends with the record that reaches this size, or after this time.
  private static let pieceBytes = 4 << 20
  private static let pieceTime = Duration.seconds(1)
  /// Records this near to each other are read with those between them, which costs less than a call for each.
  private static let nearOffsets: UInt64 = 1_000

  let fetch: RecordSearch.Fetch
  let codecs: RecordCodecs
  let jsonLine: JSONLine

  @Sendable func piece(_ question: Question) async throws -> Piece {
    let offsets = question.offsets
    guard offsets.count <= Self.maximumOffsets, zip(offsets, offsets.dropFirst() + [.max]).allSatisfy({ $0 < $1 })
    else {
      throw PageError(.badRequest, "name at most \(Self.maximumOffsets) offsets, in ascending order")
    }
    let deadline = ContinuousClock.now + Self.pieceTime
    var piece = Piece(text: question.isFirst && question.format == .csv ? CSVLine.heading : "")
    var read: (records: ArraySlice<Log_V2_Record>, next: UInt64) = ([], 0)
    for offset in offsets {
      if offset >= read.next { read = try await self.read(from: offset, question) }
      read.records = read.records.drop { $0.offset < offset }
      if let record = read.records.first, record.offset == offset { try await self.add(record, question, to: &piece) }
      piece.handled += 1
      if piece.text.utf8.count >= Self.pieceBytes || .now > deadline { break }
    }
    return piece
  }

  private func read(from offset: UInt64, _ question: Question) async throws -> (ArraySlice<Log_V2_Record>, UInt64) {
    let last = question.offsets.last { $0 >= offset && $0 - offset < Self.nearOffsets } ?? offset
    do {
      let answer = try await self.fetch(question.topic, question.partition, offset..<last + 1)
      return (answer.records[...], answer.nextOffset)
    } catch ProgLogError.outOfRange(let requested, let kept?) where requested < kept.lowerBound {
      return ([], kept.lowerBound)
    }
  }

  private func add(_ message: Log_V2_Record, _ question: Question, to piece: inout Piece) async throws {
    let codecs = self.codecs.with(topic: question.topic, numericKeys: question.hasNumericKeys)
    let key = await codecs.decode(keyOf: message)
    let value = await codecs.decode(valueOf: message)
    var content = TopicRecord(
      key: message.hasKey ? Array(message.key) : nil, value: message.hasValue ? Array(message.value) : nil,
      headers: message.headers.map { TopicRecord.Header(name: $0.name, value: $0.hasValue ? Array($0.value) : nil) })
    content.timestampMilliseconds = message.timestampMilliseconds
    let record = ConsumedRecord(
      topic: question.topic, partition: Int(question.partition), offset: message.offset, record: content)
    piece.text +=
      question.format == .csv ? CSVLine.text(record, key: key, value: value) : try self.jsonLine(record, key, value)
    piece.written += 1
    switch (key, value) {
    case (.undecodable, _), (_, .undecodable): piece.undecoded += 1
    default: break
    }
  }
}
