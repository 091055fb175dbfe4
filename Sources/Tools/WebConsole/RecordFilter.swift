import Basics
import FoundationEssentials
import ProgLogAPI
import Schemas

/// Which records a search wants. Capitals count.
struct RecordFilter: Decodable, Sendable {
  /// The whole key: its bytes, or what they decode to.
  var key: Data?
  /// A part of the key, of the value, or of a header's name or value; or `path=value` for a field.
  var text: Data?

  var isEmpty: Bool { self.key == nil && self.text == nil }
}

/// Applies a filter to records.
struct RecordMatcher: Sendable {
  private static let escape = Data(#"\"#.utf8)

  private let filter: RecordFilter
  private let codecs: RecordCodecs
  /// The decoded keys that the filter's key stands for: as a string, and as JSON.
  private let keys: [ExactJSON]
  private let fields: ValueQuery
  /// The text may name a field, so plain JSON is worth parsing.
  private let mayNameField: Bool
  /// The text may have been copied from decoded JSON, as `"id":42`.
  private let hasQuote: Bool
  /// Why the fields of some record could not be searched.
  private(set) var undecodedReason: String?

  init(_ filter: RecordFilter, codecs: RecordCodecs) {
    let text = String(decoding: filter.text ?? Data(), as: UTF8.self)
    let key = Array(filter.key ?? Data())
    self.filter = filter
    self.codecs = codecs
    self.keys = [String(validating: key, as: UTF8.self).map(ExactJSON.string), try? ExactJSON(parsing: key)].compactMap(
      \.self)
    self.fields = ValueQuery(text)
    self.mayNameField = text.contains("=")
    self.hasQuote = text.contains("\"")
  }

  mutating func matches(_ record: Log_V2_Record) async -> Bool {
    if let key = self.filter.key, !record.hasKey || record.key != key {
      guard case .decoded(let decoded) = await self.codecs.decode(keyOf: record), self.keys.contains(decoded.json)
      else { return false }
    }
    guard let text = self.filter.text else { return true }
    let value = await self.codecs.decode(valueOf: record)
    if case .undecodable(let reason) = value { self.undecodedReason = reason }
    if self.finds(text, in: record.value, value) { return true }
    return self.finds(text, in: record.key, await self.codecs.decode(keyOf: record))
      || record.headers.contains { $0.value.has(text) || Data($0.name.utf8).has(text) }
  }

  private func finds(_ text: Data, in bytes: Data, _ decoding: DecodeResult) -> Bool {
    // The bytes of what was decoded are not searched, because an encoded number can look like any letter.
    if case .decoded(let decoded) = decoding {
      return self.fields.matches(decoded.json) || (self.hasQuote && Data(decoded.json.text.utf8).has(text))
    }
    if bytes.has(text) { return true }
    // Going through Data byte by byte is slow, so most records are ruled out by a search for the escape.
    return (self.mayNameField || bytes.has(Self.escape)) && self.fields.matches(json: bytes)
  }
}

extension Data {
  fileprivate func has(_ part: Data) -> Bool {
    self.withUnsafeBytes { all in part.withUnsafeBytes { all.range(ofBytes: $0) != nil } }
  }
}
