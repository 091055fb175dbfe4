import LogFormat
import ReplicatedState

/// The reason why the changes of queues cannot become entries.
struct QueueEntryRefusal: TableRefusal {
  let kind: TableRefusalKind
  let description: String
}

/// Changes of queues or settings that take effect together.
struct QueueAdminCommand: TableCommand {
  typealias Table = QueueTable

  var changes: [QueueChange]

  func entries(
    in state: DerivedState, at time: Timestamp, maximumEntryBytes: Int
  ) throws(QueueEntryRefusal) -> [RecordBatch] {
    let entry = RecordBatch.change(StateChange(QueueChanges(changes)), timestamp: time)
    guard entry.byteCount <= maximumEntryBytes else {
      throw QueueEntryRefusal(
        kind: .tooLarge,
        description:
          "the change has more than \(maximumEntryBytes) bytes (max-batch-bytes): name fewer partitions at once")
    }
    return [entry]
  }
}

/// Deliveries and acknowledgements of any queues. They take as many entries as they need, and at least one, whose commit shows
/// that this node still leads.
struct QueueAdvanceCommand: TableCommand {
  typealias Table = QueueTable

  struct Part {
    var queue: String
    var partition: PartitionNumber
    var steps: [QueueStep]
  }

  /// More than the header of an entry and the count of its changes, in bytes.
  static let overheadBytes = 128

  var parts: [Part]

  var spacePriority: SpacePriority { .jobProgress }

  /// Workers are answered at the commit, as producers are.
  var recordBytes: Int? { parts.reduce(0) { $0 + $1.steps.count * QueueChanges.stepBytes } }

  func entries(in state: DerivedState, at time: Timestamp, maximumEntryBytes: Int) throws(NoRefusal) -> [RecordBatch] {
    let capacity = maximumEntryBytes - Self.overheadBytes
    let mostSteps = max(1, (capacity - QueueChanges.advanceBytes) / QueueChanges.stepBytes)
    var (entries, bytes): ([[QueueChange]], Int) = ([[]], 0)
    for part in parts {
      for start in stride(from: 0, to: part.steps.count, by: mostSteps) {
        let steps = Array(part.steps[start...].prefix(mostSteps))
        let added = QueueChanges.advanceBytes + steps.count * QueueChanges.stepBytes
        if bytes > 0, bytes + added > capacity {
          entries.append([])
          bytes = 0
        }
        entries[entries.count - 1].append(QueueChange(part.queue, .advance(part.partition, steps)))
        bytes += added
      }
    }
    return entries.map { .change(StateChange(QueueChanges($0)), timestamp: time) }
  }
}
