import FoundationEssentials

/// The logical type of `bytes` or `fixed`.
enum AvroBytes: Sendable {
  case plain, bigDecimal, uuid, duration
  case decimal(precision: Int, scale: Int)

  private static let durationFields = ["months", "days", "milliseconds"]

  /// A logical type that is unknown or invalid is ignored, as the specification asks.
  init(_ schema: ExactJSON, size: Int?) {
    switch (schema["logicalType"]?.string, size) {
    case ("big-decimal", nil): self = .bigDecimal
    case ("uuid", 16): self = .uuid
    case ("duration", 12): self = .duration
    case ("decimal", nil), ("decimal", .some(1...ExactDecimal.maximumBytes)):
      let precision = schema["precision"]?.int ?? 0
      let scale = schema["scale"]?.int ?? 0
      let isValid = precision > 0 && (0...min(precision, ExactDecimal.maximumDigits)).contains(scale)
      self = isValid ? .decimal(precision: precision, scale: scale) : .plain
    default: self = .plain
    }
  }

  func json(_ bytes: ArraySlice<UInt8>) throws -> ExactJSON {
    var reader = ByteReader(bytes)
    switch self {
    case .plain: return ExactJSON(bytes: bytes)
    case .decimal(_, let scale): return .number(try ExactDecimal(unscaled: bytes, scale: scale).text)
    case .bigDecimal:
      return .number(try ExactDecimal(unscaled: reader.take(reader.zigzag()), scale: Int(reader.zigzag())).text)
    case .uuid:
      return .string(bytes.withUnsafeBytes { UUID(uuid: $0.loadUnaligned(as: uuid_t.self)) }.uuidString.lowercased())
    case .duration:
      return .object(
        try Self.durationFields.map { .init($0, ExactJSON(integer: try reader.littleEndian(UInt32.self))) })
    }
  }

  func bytes(_ json: ExactJSON, size: Int?) throws -> [UInt8] {
    var bytes: [UInt8] = []
    switch self {
    case .plain: return try json.asBytes()
    case .decimal(let precision, let scale):
      guard let number = ExactDecimal(json.scalarText ?? "")?.rescaled(to: scale),
        number.precision <= min(precision, ExactDecimal.maximumDigits)
      else {
        throw SchemaError(
          expected: "a decimal with at most \(precision - scale) digits before the point and \(scale) after",
          found: json)
      }
      bytes = number.unscaled
      return Array(repeating: bytes[0] < 0x80 ? 0 : 0xFF, count: max(0, (size ?? 0) - bytes.count)) + bytes
    case .bigDecimal:
      guard let number = ExactDecimal(json.scalarText ?? "") else {
        throw SchemaError(expected: "a decimal", found: json)
      }
      let unscaled = number.unscaled
      bytes.append(zigzag: unscaled.count)
      bytes += unscaled
      bytes.append(zigzag: number.scale)
    case .uuid:
      guard let id = UUID(uuidString: json.string ?? "") else { throw SchemaError(expected: "a UUID", found: json) }
      return withUnsafeBytes(of: id.uuid) { Array($0) }
    case .duration:
      for name in Self.durationFields {
        guard json.members?.count == Self.durationFields.count, let part = json[name] else {
          throw SchemaError(expected: "the fields months, days and milliseconds", found: json)
        }
        bytes.append(littleEndian: try part.asInteger(UInt32.self))
      }
    }
    return bytes
  }
}
