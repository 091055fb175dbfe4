import FoundationEssentials
import ProgLogClient

/// How records of topics are printed.
struct TopicRecordFormat: Sendable {
  let format: RecordFormat
  /// In front of the value, for text.
  var columns: [TopicPrintOptions.Column] = []

  func bytes(of record: ConsumedRecord, decoded: DecodedRecord? = nil) -> [UInt8] {
    var bytes: [UInt8] = []
    self.append(record, decoded: decoded, to: &bytes)
    return bytes
  }

  func append(_ record: ConsumedRecord, decoded: DecodedRecord?, to output: inout [UInt8]) {
    if case .json = self.format {
      guard let decoded else { return JSONTopicRecord(record).append(to: &output) }
      return output += decoded.jsonLine(of: JSONTopicRecord(record))
    }
    for column in self.columns {
      Self.append(column, of: record, decoded, to: &output)
      if case .keyBefore(let separator) = column {
        output += separator.bytes
      } else {
        output.append(UInt8(ascii: "\t"))
      }
    }
    let value = decoded?.text(of: .value) ?? record.record.value ?? []
    self.format.append(value: value, offset: record.offset, to: &output)
  }

  private static func append(
    _ column: TopicPrintOptions.Column, of record: ConsumedRecord, _ decoded: DecodedRecord?, to output: inout [UInt8]
  ) {
    switch column {
    case .partition: output += String(record.partition).utf8
    case .offset: output += String(record.offset).utf8
    case .timestamp: output += (record.record.timestampMilliseconds.map(self.time) ?? "").utf8
    case .headers:
      output += record.headers.map { Array("\($0.name)=".utf8) + ($0.value ?? []) }.joined(separator: ",".utf8)
    case .key, .keyBefore: output += decoded?.text(of: .key) ?? record.record.key ?? []
    }
  }

  /// RFC 3339 with milliseconds, in UTC.
  static func time(milliseconds: Int64) -> String {
    // Digits that are not shown are cut off: without the half, a time that has no exact form would lose a millisecond.
    let time = Date(timeIntervalSince1970: (Double(milliseconds) + 0.5) / 1_000)
    return time.formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true))
  }
}
