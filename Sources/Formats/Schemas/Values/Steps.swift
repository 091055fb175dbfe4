/// Bounds the time of one piece of work. A step is about one lookup in a hash table.
struct Steps {
  /// This many take a second or two at worst, and suffice for a schema or a record of several megabytes.
  private static let maximum = 1 << 23
  /// A record of a few bytes may hold many nulls, or meet many branches of a JSON Schema.
  private static let minimumPerRecord = 1 << 13
  private static let perRecordByte = 128
  private static let perRule = 4
  /// A value takes at least a digit and a comma.
  private static let bytesPerValue = 2
  /// Copying or hashing this many bytes counts as a step.
  private static let bytesPerStep = 16

  static let parsing = Steps(work: "reading the schema", limit: maximum)
  static let comparing = Steps(work: "comparing the schemas", limit: maximum)
  /// A sample is for a person to read.
  static let sampling = Steps(work: "making a sample", limit: 1 << 17)

  private let work: StaticString
  private let limit: Int
  private var spent = 0

  /// - Parameter rules: the most that a JSON Schema applies to one value.
  static func checking(bytes: Int, rules: Int = 0) -> Steps {
    let wanted = minimumPerRecord + bytes * perRecordByte + (1 + bytes / bytesPerValue) * rules * perRule
    // A huge record still gets the steps to be read once.
    return Steps(work: "checking the value", limit: min(maximum + 2 * bytes, wanted))
  }

  @inline(__always) mutating func spend(_ count: Int = 1) throws {
    spent += count
    if spent > limit { throw exhaustion }
  }

  mutating func spend(bytes: Int) throws { try spend(1 + bytes / Self.bytesPerStep) }

  /// Gives up, and spends nothing, if `body` needs more than `count` steps or more than are left.
  mutating func attempt<Value>(within count: Int, _ body: (inout Steps) throws -> Value) -> Value? {
    var part = Steps(work: work, limit: min(count, limit - spent))
    guard let value = try? body(&part) else { return nil }
    spent += part.spent
    return value
  }

  private var exhaustion: SchemaError { SchemaError("\(work) takes more than the limit of \(limit) steps") }
}
