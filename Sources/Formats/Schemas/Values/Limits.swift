enum Limits {
  /// Levels of records, messages and collections. Google's protobuf stops here too.
  static let depth = 100
  /// A level of a record can take two of JSON: a union or a repeated field, and the value in it.
  static let jsonDepth = 256
  /// A schema with all that it refers to. Registries take about 1 MiB for each.
  static let schemaBytes = 8 << 20
  /// References or imports of one schema, direct or not.
  static let references = 256
  /// Each full name repeats its namespace, so long ones would cost more than their text.
  static let nameBytes = 512
  /// A JSON Schema applies at most this many subschemas within each other. They fit a stack of 512 KiB even without optimisation.
  static let validationDepth = 128
  /// A sample leaves out the optional parts below this level, which nobody would read.
  static let sampleDepth = 32
  /// protoc nests the declarations of messages no deeper. The limit holds for the values of options too.
  static let declarationDepth = 32
  /// Swift compares strings in a time that is quadratic in a run of combining marks. Unicode's stream-safe text has no more.
  static let combiningMarks = 30
  /// A comparison reports no more, since one change can show in thousands of places.
  static let incompatibilities = 20

  static func check(marksIn text: String) throws {
    var run = 0
    for scalar in text.unicodeScalars {
      let category = scalar.isASCII ? nil : scalar.properties.generalCategory
      run = category == .nonspacingMark || category == .spacingMark ? run + 1 : 0
      if run > combiningMarks { throw SchemaError("a text has more than \(combiningMarks) combining marks in a row") }
    }
  }

  static func check(depth: Int, limit: Int = depth) throws {
    guard depth <= limit else { throw SchemaError("nested deeper than \(limit) levels") }
  }

  static func fullName(_ name: String, in scope: String) throws -> String {
    guard name.utf8.count + scope.utf8.count < nameBytes else {
      throw SchemaError("the full name of '\(name.prefix(60))' has more than \(nameBytes) bytes")
    }
    return scope.isEmpty ? name : "\(scope).\(name)"
  }
}

/// Bounds the memory and the time for one value. Nulls, defaults and fields' names take no bytes of a record, so its length is no bound.
struct Budget {
  /// About the memory of one JSON value.
  static let bytesPerValue = 32
  private static let minimumBytes = 1 << 20
  private static let maximumBytes = 64 << 20
  /// An empty message of two bytes may show a hundred defaults.
  private static let expansion = 4096

  private let limit: Int
  private var spent = 0

  init(inputBytes: Int = maximumBytes) {
    limit = min(Self.maximumBytes, Self.minimumBytes + inputBytes * Self.expansion)
  }

  mutating func spend(_ bytes: Int = bytesPerValue) throws {
    spent += bytes
    if spent > limit { throw SchemaError("the value expands to more than \(limit >> 20) MiB") }
  }
}
