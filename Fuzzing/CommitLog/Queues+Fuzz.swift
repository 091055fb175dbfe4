import FuzzSupport
import LogFormat
import NIOCore

@testable import ReplicatedState

extension FuzzTarget {
  /// Changes of queues, as an entry has them.
  static let queueChanges = FuzzTarget(
    "queue-changes", maximumBytes: 512, seeds: { [Array(buffer: sampleQueueChanges.encoded())] },
    run: { input in
      guard let changes = try? QueueChanges(decoding: ByteBuffer(bytes: input)) else { return false }
      try require(Array(buffer: changes.encoded()) == input, "changes have other bytes than they came from")
      try checkCheckpoint(of: applying(changes, to: applying(sampleQueueChanges, to: QueueTable())))
      return true
    })

  /// The table of queues, as a checkpoint has it.
  static let queueTable = FuzzTarget(
    "queue-table", maximumBytes: 512,
    seeds: {
      var buffer = ByteBuffer()
      applying(sampleQueueChanges, to: QueueTable()).encode(into: &buffer)
      return [Array(buffer: buffer)]
    },
    run: { input in
      var buffer = ByteBuffer(bytes: input)
      guard let table = try? QueueTable(from: &buffer, of: TopicTable()) else { return false }
      try checkCheckpoint(of: table)
      try checkCheckpoint(of: applying(QueueChanges(Array(sampleQueueChanges.changes.reversed())), to: table))
      return true
    })

  private static func applying(_ changes: QueueChanges, to table: QueueTable) -> QueueTable {
    changes.changes.reduce(into: table) { $0.apply($1, at: Samples.time, topics: TopicTable()) }
  }

  private static func checkCheckpoint(of table: QueueTable) throws {
    var buffer = ByteBuffer()
    table.encode(into: &buffer)
    try require(buffer.readableBytes == 4 + table.byteCount, "the queues do not have the bytes that were counted")
    try require(try QueueTable(from: &buffer, of: TopicTable()) == table, "the queues do not survive a checkpoint")
  }

  private static let sampleQueueChanges: QueueChanges = {
    var locked = UnfinishedRange.State(deliveries: 1, backoffMilliseconds: 9)
    locked.holder = WorkerID(rawValue: 5)
    var keyed = locked
    keyed.keyHash = 3
    let steps = [
      QueueStep(Offset(9)..<Offset(10), .unfinished(keyed)),
      QueueStep(Offset(2)..<Offset(9), .unfinished(.init(deliveries: 1, backoffMilliseconds: 7))),
      QueueStep(Offset(3)..<Offset(4), .unfinished(.init(deliveries: 1, retirement: .rejected))),
      QueueStep(Offset(5)..<Offset(6), .finished(.accepted)),
      QueueStep(Offset(7)..<Offset(9), .unfinished(locked)),
      QueueStep(Offset(6)..<Offset(8), .renewed(WorkerID(rawValue: 5), milliseconds: 4)),
    ]
    return QueueChanges([
      QueueChange("p", .configure(user: "u", settings: ["a": "1", "b": ""])), QueueChange("p", .forget([.log])),
      QueueChange("p", .delete), QueueChange("q", .declare(user: "u")),
      QueueChange("q", .start([.log: Offset(1)], isCopied: true)), QueueChange("q", .advance(.log, steps)),
      QueueChange("q", .track([.log: KeptOffsets()])),
      QueueChange("q", .mark(.log, .skipped, OffsetSet([Offset(1)..<Offset(3), Offset(6)..<Offset(7)]))),
    ])
  }()
}
