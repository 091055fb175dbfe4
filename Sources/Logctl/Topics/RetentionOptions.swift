import ArgumentParser
import ProgLogClient

/// How much a topic keeps.
struct RetentionOptions: ParsableArguments {
  /// A setting as it is said: a value, or that the topic has none of its own.
  enum Setting<Value: Equatable & Sendable>: Equatable, Sendable {
    case cluster
    case value(Value)

    /// `nil`: the cluster's.
    var value: Value? { if case .value(let value) = self { value } else { nil } }
  }

  private static let clusterWord = "cluster"

  @Option(
    help: ArgumentHelp(
      "How long records are kept, such as 7d (d, h, m, s); 'cluster' for the cluster's own setting.",
      valueName: "time"),
    transform: { text in
      try text == Self.clusterWord ? .cluster : .value(DurationText.duration(argument: text))
    })
  var retentionAge: Setting<Duration>?

  @Option(
    help: ArgumentHelp(
      "How many bytes each partition keeps, such as 10GiB; 'cluster' for the cluster's own setting.",
      valueName: "size"),
    transform: { text in
      try text == Self.clusterWord ? .cluster : .value(ByteCount.bytes(argument: text))
    })
  var retentionBytes: Setting<UInt64>?

  var isEmpty: Bool { self.retentionAge == nil && self.retentionBytes == nil }

  /// These settings, and the present ones where nothing is said.
  func over(_ present: TopicRetention) -> TopicRetention {
    var retention = present
    if let age = self.retentionAge { retention.age = age.value }
    if let bytes = self.retentionBytes { retention.bytes = bytes.value }
    return retention
  }
}

/// Which records a topic may lose.
struct CleanupOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "delete: records go by retention (default); compact: each key keeps its newest record; or compact,delete.",
      valueName: "policy"),
    transform: { text in
      guard let policy = TopicCleanup.Policy(rawValue: text) else {
        throw ValidationError("write delete, compact or compact,delete")
      }
      return policy
    })
  var cleanup: TopicCleanup.Policy?

  @Option(
    help: ArgumentHelp("Compaction leaves younger records alone.", valueName: "time"),
    transform: { try $0 == "0s" ? .zero : DurationText.duration(argument: $0) })
  var minCompactionLag: Duration?

  @Option(
    help: ArgumentHelp(
      "Records that have waited this long are compacted, however little it frees. Default: 7d.", valueName: "time"),
    transform: { try DurationText.duration(argument: $0) })
  var maxCompactionLag: Duration?

  @Option(
    help: ArgumentHelp(
      "How long a record without a value stays after the older ones of its key are gone. Default: 1d.",
      valueName: "time"), transform: { try DurationText.duration(argument: $0) })
  var tombstoneAge: Duration?

  /// These settings, and the present ones where nothing is said; `nil` if nothing is said at all.
  func over(_ present: TopicCleanup) -> TopicCleanup? {
    guard self.cleanup != nil || [self.minCompactionLag, self.maxCompactionLag, self.tombstoneAge] != [nil, nil, nil]
    else { return nil }
    var cleanup = TopicCleanup(policy: self.cleanup ?? present.policy)
    cleanup.minimumLag = self.minCompactionLag ?? present.minimumLag
    cleanup.maximumLag = self.maxCompactionLag ?? present.maximumLag
    cleanup.tombstoneAge = self.tombstoneAge ?? present.tombstoneAge
    return cleanup
  }
}

/// Sizes as people write them.
enum ByteCount {
  private static let units: [(String, UInt64)] = [
    ("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("", 1),
  ]

  /// A whole number, of bytes or of a unit.
  static func bytes(argument: String) throws(ValidationError) -> UInt64 {
    let digits = argument.prefix { $0.isASCII && $0.isNumber }
    let name = argument[digits.endIndex...].lowercased()
    guard let number = UInt64(digits), let unit = Self.units.first(where: { $0.0.lowercased() == name }) else {
      throw ValidationError("'\(argument)' is not a size: write bytes, or a number with KiB, MiB, GiB or TiB")
    }
    let (bytes, overflows) = number.multipliedReportingOverflow(by: unit.1)
    guard !overflows, bytes > 0 else {
      throw ValidationError("'\(argument)' is out of range: write a size such as 10GiB")
    }
    return bytes
  }

  /// With the largest unit that leaves a whole number.
  static func text(_ bytes: UInt64) -> String {
    guard let (name, size) = Self.units.first(where: { bytes > 0 && bytes.isMultiple(of: $0.1) }) else { return "0" }
    return name.isEmpty ? "\(bytes) B" : "\(bytes / size)\(name)"
  }
}
