/// A logical type that counts days or parts of a second. Its text is a piece of a ``Moment``'s.
struct AvroTime: Sendable {
  private static let second: Int128 = 1_000_000_000

  static let forInt = [
    "date": AvroTime(unit: 86_400 * second, suffix: "T00:00:00Z", example: "2026-01-31"),
    "time-millis": AvroTime(unit: 1_000_000, prefix: "1970-01-01T", suffix: "Z", example: "15:04:05.123"),
  ]
  static let forLong = [
    "time-micros": AvroTime(unit: 1000, prefix: "1970-01-01T", suffix: "Z", example: "15:04:05.123456"),
    "timestamp-millis": AvroTime(unit: 1_000_000, example: "2026-01-31T15:04:05.123Z"),
    "timestamp-micros": AvroTime(unit: 1000, example: "2026-01-31T15:04:05.123456Z"),
    "timestamp-nanos": AvroTime(unit: 1, example: "2026-01-31T15:04:05.123456789Z"),
    "local-timestamp-millis": AvroTime(unit: 1_000_000, suffix: "Z", example: "2026-01-31T15:04:05.123"),
    "local-timestamp-micros": AvroTime(unit: 1000, suffix: "Z", example: "2026-01-31T15:04:05.123456"),
    "local-timestamp-nanos": AvroTime(unit: 1, suffix: "Z", example: "2026-01-31T15:04:05.123456789"),
  ]

  /// In nanoseconds.
  let unit: Int128
  /// The parts of a moment's text that this type leaves out.
  var prefix = ""
  var suffix = ""
  let example: String

  /// - Returns: nil for a count that no clock or calendar shows.
  func json(_ count: Int64) -> ExactJSON? {
    let total = Int128(count) * unit
    let fraction = (total % Self.second + Self.second) % Self.second
    guard let seconds = Int64(exactly: (total - fraction) / Self.second),
      let text = Moment(seconds: seconds, nanoseconds: Int32(fraction)).text, text.hasPrefix(prefix)
    else { return nil }
    return .string(String(text.dropFirst(prefix.count).dropLast(suffix.count)))
  }

  func count<Number: FixedWidthInteger>(_ json: ExactJSON, as type: Number.Type) throws -> Number {
    if case .number = json { return try json.asInteger(type) }
    if let text = json.string, let moment = Moment(prefix + text + suffix) {
      let total = Int128(moment.seconds) * Self.second + Int128(moment.nanoseconds)
      if total % unit == 0, let count = Number(exactly: total / unit) { return count }
    }
    throw SchemaError(expected: "a value such as \"\(example)\"", found: json)
  }
}
