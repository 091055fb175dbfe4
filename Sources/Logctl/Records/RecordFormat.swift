import ArgumentParser
import FoundationEssentials
import ProgLogClient

/// How a record is printed.
enum RecordFormat: String, CaseIterable, ExpressibleByArgument {
  case text
  case json
  case raw
  case base64
  case offsetValue = "offset-value"

  /// Whether it promises the stored bytes, so that nothing is decoded.
  var isExact: Bool { self == .raw || self == .base64 }

  func append(_ record: Record, to output: inout [UInt8]) {
    guard self == .json else { return self.append(value: record.value, offset: record.offset, to: &output) }
    output += "{".utf8
    output.appendJSONField("offset", number: record.offset)
    output.appendJSONField("term", number: record.term)
    output.appendJSONField("value", record.value)
    output += "}\n".utf8
  }

  /// For all formats but JSON, which has more than these.
  func append(value: [UInt8], offset: UInt64, to output: inout [UInt8]) {
    switch self {
    case .raw: return output += value
    case .text, .json: output += value
    case .base64: output += Data(value).base64EncodedString().utf8
    case .offsetValue:
      output += "\(offset)\t".utf8
      output += value
    }
    output.append(UInt8(ascii: "\n"))
  }
}
