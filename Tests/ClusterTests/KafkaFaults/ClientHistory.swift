/// The records that the Kafka clients of one process have written and read, from the lines of their journal.
///
/// A line is `TIME CLIENT EVENT PARTITION VALUE`, or `TIME CLIENT EVENT TEXT` for `failed` and `retried`. Times are milliseconds since 1970. A
/// record's value is the time at which it was made, so it identifies the record and tells whether it is newer than a fault.
struct ClientHistory {
  private enum Event: Substring {
    /// The client has to make progress in this partition.
    case uses
    /// The record was acknowledged, or its transaction committed.
    case wrote
    case read
    /// The group's offset is now behind this record.
    case committed
    /// The client gave its application an error that can be handled.
    case retried
    case failed
  }

  /// Reads everything again after the last fault, and so makes no progress before.
  private static let auditor = "auditor"

  /// By client and partition.
  private var progress: [String: [String: [(time: Int, value: Int)]]] = [:]
  /// Values by partition.
  private var written: [String: [Int]] = [:]
  /// Clients that have only written or committed so far. All others have to read every record.
  private var nonReaders: Set<String> = []
  private var failures: [String] = []
  /// How often each client has reported each error.
  private(set) var retries: [String: Int] = [:]

  /// Those that have to make progress.
  var clients: [String] { progress.keys.filter { $0 != Self.auditor }.sorted() }
  var writtenCount: Int { written.values.reduce(0) { $0 + $1.count } }

  mutating func add(_ line: Substring) {
    let fields = line.split(separator: " ", maxSplits: 3)
    guard fields.count == 4, let time = Int(fields[0]), let event = Event(rawValue: fields[2]) else {
      return failures.append("the journal has the line '\(line)'")
    }
    let (client, rest) = (String(fields[1]), fields[3])
    switch event {
    case .uses: progress[client, default: [:]][String(rest)] = []
    case .retried: retries["\(client): \(rest)", default: 0] += 1
    case .failed: failures.append("\(client) failed at \(time): \(rest)")
    case .wrote, .read, .committed:
      let parts = rest.split(separator: " ")
      guard parts.count == 2, let value = Int(parts[1]) else {
        return failures.append("the journal has the line '\(line)'")
      }
      progress[client, default: [:]][String(parts[0]), default: []].append((time, value))
      if event == .wrote { written[String(parts[0]), default: []].append(value) }
      if event != .read { nonReaders.insert(client) }
    }
  }

  /// When a client had, in each of its partitions, handled a record that was made after `moment`; nil: not yet.
  func resumption(of client: String, after moment: Int) -> Int? {
    var latest: Int?
    for steps in progress[client, default: [:]].values {
      let first = steps.lastIndex { $0.value <= moment }.map { $0 + 1 } ?? 0
      guard first < steps.count else { return nil }
      latest = max(latest ?? 0, steps[first].time)
    }
    return latest
  }

  /// Once the journal is complete, this is empty if every reader has read exactly what was written, in its order.
  var violations: [String] {
    var found = failures
    for (client, partitions) in progress where !nonReaders.contains(client) {
      for (partition, steps) in partitions {
        let differences = Self.differences(read: steps.map(\.value), written: written[partition] ?? [])
        found += differences.map { "\(client), \(partition): \($0)" }
      }
    }
    return found.sorted()
  }

  private static func differences(read: [Int], written: [Int]) -> [String] {
    guard read != written else { return [] }
    let (acknowledged, all) = (Set(written), Set(read))
    var seen: Set<Int> = []
    let kinds: [(name: String, values: [Int])] = [
      ("lost", written.filter { !all.contains($0) }),
      ("doubled", read.filter { !seen.insert($0).inserted }),
      ("aborted or never acknowledged", read.filter { !acknowledged.contains($0) }),
    ]
    let found = kinds.filter { !$0.values.isEmpty }.map { "\($0.values.count) \($0.name), first \($0.values[0])" }
    return found.isEmpty ? ["out of order"] : found
  }
}
