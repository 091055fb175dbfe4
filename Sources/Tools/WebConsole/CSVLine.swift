import FoundationEssentials
import ProgLogClient
import Schemas

/// A record as a row of RFC 4180, for a spreadsheet.
enum CSVLine {
  /// Without the byte order mark, Excel does not read UTF-8.
  static let heading = "\u{FEFF}partition,offset,timestamp,key,value,headers,key_format,value_format\r\n"

  /// Up to the year 9999. A producer may send any number.
  private static let dateMilliseconds: Range<Int64> = 0..<253_402_300_800_000

  static func text(_ found: ConsumedRecord, key: DecodeResult, value: DecodeResult) -> String {
    let key = self.content(found.record.key, key)
    let value = self.content(found.record.value, value)
    let headers = found.record.headers.map { header in
      let value = self.content(header.value, .plain)
      let name = value.format == "base64" ? "value_base64" : "value"
      return ExactJSON.object([
        .init("name", .string(header.name)), .init(name, value.text.map(ExactJSON.string) ?? .null),
      ])
    }
    let cells = [
      "\(found.partition)", "\(found.offset)", found.record.timestampMilliseconds.map(self.time) ?? "",
      self.cell(key.text), self.cell(value.text), self.cell(headers.isEmpty ? nil : ExactJSON.array(headers).text),
      key.format, value.format,
    ]
    return cells.joined(separator: ",") + "\r\n"
  }

  /// Quotes alone do not keep a spreadsheet from running `=1+1`, rounding an ID, or making a date of `MARCH1`. Which texts it
  /// converts depends on its language, so all get an apostrophe but those that begin as JSON does.
  static func cell(_ text: String?) -> String {
    guard let text else { return "" }
    let quote = UInt8(ascii: "\"")
    let isInert = text.utf8.first.map { "{[".utf8.contains($0) } ?? false
    // By bytes, because a quote with a combining mark is another character.
    let doubled = self.defused(Array(text.utf8)).split(separator: quote, omittingEmptySubsequences: false).joined(
      separator: [quote, quote])
    return "\"\(isInert ? "" : "'")\(String(decoding: Array(doubled), as: UTF8.self))\""
  }

  /// A spreadsheet that splits at semicolons or tabs does not see the quotes, so a cell may begin after any of those, or
  /// after a line's end. Text gets an apostrophe there, and JSON another spelling of the same value.
  private static func defused(_ text: [UInt8]) -> [UInt8] {
    var breaks: Set<Int> = []
    var isBeforeFormula = false
    for index in text.indices.reversed() {
      switch Unicode.Scalar(text[index]) {
      case "=", "+", "-", "@": isBeforeFormula = true
      case " ", "\"": break
      case "\t", "\r", "\n": if isBeforeFormula { breaks.insert(index) }
      case ";":
        if isBeforeFormula { breaks.insert(index) }
        isBeforeFormula = false
      default: isBeforeFormula = false
      }
    }
    if breaks.isEmpty { return text }
    let isJSON = (try? ExactJSON(parsing: text)) != nil
    var defused: [UInt8] = []
    for (index, byte) in text.enumerated() {
      if isJSON, breaks.contains(index) {
        defused += (byte == UInt8(ascii: ";") ? #"\u003b"# : " ").utf8
      } else {
        defused.append(byte)
        if breaks.contains(index), !text[index...].starts(with: "\r\n".utf8) { defused += "'".utf8 }
      }
    }
    return defused
  }

  private static func content(_ bytes: [UInt8]?, _ decoding: DecodeResult) -> (text: String?, format: String) {
    guard let bytes else { return (nil, "null") }
    if case .decoded(let value) = decoding { return (value.json.text, value.format?.rawValue ?? "number") }
    let hasControls = bytes.contains { $0 < UInt8(ascii: " ") && !"\t\r\n".utf8.contains($0) }
    if !hasControls, let text = String(validating: bytes, as: UTF8.self) { return (text, "text") }
    return (Data(bytes).base64EncodedString(), "base64")
  }

  private static func time(_ milliseconds: Int64) -> String {
    guard self.dateMilliseconds.contains(milliseconds) else { return self.cell("\(milliseconds)") }
    let second = Date(timeIntervalSince1970: Double(milliseconds / 1_000)).formatted(Date.ISO8601FormatStyle())
    return "\(second.dropLast()).\(String(1_000 + milliseconds % 1_000).dropFirst())Z"
  }
}
