import FoundationEssentials
import ProgLogAPI
import Schemas

/// A record as the page gets it. Bytes travel in Base64; the page decides whether they are text.
struct FoundRecord: Encodable, Sendable {
  struct Decoded: Encodable, Sendable {
    /// As text, because JavaScript's numbers have only 53 bits.
    let json: String
    let isCut: Bool
    let schemaID: Int32?
    /// `nil`: a plain number.
    let format: String?
    let name: String?
    /// A header of the record names the schema.
    var isByHeader = false

    init(_ value: DecodedValue, keeping count: Int) {
      let text = value.json.text
      self.json = text.utf8.count <= count ? text : String(text.unicodeScalars.prefix(count))
      self.isCut = self.json.utf8.count < text.utf8.count
      self.schemaID = value.schemaID
      self.format = value.format?.rawValue
      self.name = value.name
    }
  }

  struct Bytes: Encodable, Sendable {
    /// All of them, or the first ones.
    let base64: Data
    let size: Int
    var decoded: Decoded?
    /// Why they could not be decoded.
    var problem: String?

    init(_ bytes: Data, _ decoding: DecodeResult = .plain, keeping count: Int = .max) {
      // A slice would keep all bytes in memory.
      self.base64 = bytes.count <= count ? bytes : Data(Array(bytes.prefix(count)))
      self.size = bytes.count
      switch decoding {
      case .plain: break
      case .decoded(let value): self.decoded = Decoded(value, keeping: count)
      case .undecodable(let reason): self.problem = reason
      }
    }
  }

  struct Header: Encodable, Sendable {
    let name: String
    let value: Bytes?
  }

  /// The size limit for the preview of a key or a value: more than a row of the widest screen shows.
  static let previewBytes = 512

  let partition: UInt32
  let offset: UInt64
  /// Milliseconds since 1970.
  let timestamp: Int64
  private(set) var key: Bytes?
  private(set) var value: Bytes?
  /// Only of a whole record.
  let headers: [Header]?

  init(_ record: Log_V2_Record, in partition: UInt32, isWhole: Bool, codecs: RecordCodecs) async {
    let count = isWhole ? .max : Self.previewBytes
    (self.partition, self.offset, self.timestamp) = (partition, record.offset, record.timestampMilliseconds)
    self.key = record.hasKey ? Bytes(record.key, await codecs.decode(keyOf: record), keeping: count) : nil
    self.value = record.hasValue ? Bytes(record.value, await codecs.decode(valueOf: record), keeping: count) : nil
    self.headers =
      isWhole ? record.headers.map { Header(name: $0.name, value: $0.hasValue ? Bytes($0.value) : nil) } : nil
    // Without a schema file, only a header can have named the schema of bytes that have no frame.
    if codecs.keyDecoder == nil, self.key?.decoded?.schemaID == nil { self.key?.decoded?.isByHeader = true }
    if codecs.valueDecoder == nil, self.value?.decoded?.schemaID == nil { self.value?.decoded?.isByHeader = true }
  }
}
