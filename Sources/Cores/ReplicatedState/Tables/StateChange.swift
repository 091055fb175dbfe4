package import LogFormat
package import NIOCore

/// A change of the replicated tables. It is an entry of its own, or from version 3 on follows the batches in an entry of records.
package enum StateChange: Hashable, Sendable {
  case topic(TopicChange)
  case groups(GroupChanges)
  case transaction(TransactionChange)
  case limits(StateLimits)
  case table(AnyTableChange)

  package init(_ change: some TableChange) { self = .table(AnyTableChange(base: change)) }

  package var kind: BatchKind {
    switch self {
    case .topic: .topicChange
    case .groups: .groupChanges
    case .transaction: .transactionChange
    case .limits: .limits
    case .table(let change): change.base.entryKind
    }
  }

  package var payload: ByteBuffer {
    switch self {
    case .topic(let change): change.encoded()
    case .groups(let changes): changes.encoded()
    case .transaction(let change): change.encoded()
    case .limits(let limits): limits.encoded()
    case .table(let change): change.base.payload
    }
  }

  init(kind: BatchKind, payload: ByteBuffer) throws(TopicFormatError) {
    switch kind {
    case .topicChange: self = .topic(try TopicChange(decoding: payload))
    case .groupChanges: self = .groups(try GroupChanges(decoding: payload))
    case .transactionChange: self = .transaction(try TransactionChange(decoding: payload))
    case .limits: self = .limits(try StateLimits(decoding: payload))
    default:
      var payload = payload
      let tag = kind == .tagged ? try payload.readNumber() as UInt32 : nil
      guard
        let table = DerivedState.tables.first(where: { $0.entryKind == kind && tag ?? $0.sectionTag == $0.sectionTag })
      else {
        throw .unknownChange(kind: kind.rawValue)
      }
      self = .table(AnyTableChange(base: try table.decodeChange(payload)))
    }
  }
}

extension [StateChange] {
  /// For each: its kind, its length, and the payload that an entry of that kind would have.
  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    for change in self {
      buffer.writeInteger(change.kind.rawValue)
      buffer.writeBytes32(change.payload)
    }
    return buffer
  }

  init(decoding source: ByteBuffer) throws(TopicFormatError) {
    self = []
    var buffer = source
    while let kind = buffer.readInteger(as: UInt8.self) {
      append(try StateChange(kind: BatchKind(rawValue: kind), payload: try buffer.readBytes32()))
    }
  }
}

extension RecordBatch {
  package static func change(_ change: StateChange, timestamp: Timestamp) -> RecordBatch {
    RecordBatch(kind: change.kind, payload: change.payload, timestamp: timestamp)
  }

  /// - Parameter changes: take effect with the batches, and after them.
  package init(
    topics batches: [(partition: PartitionNumber, batch: TopicBatch)], baseOffsets: [Offset]? = nil,
    changes: [StateChange]
  ) {
    self.init(topics: batches, baseOffsets: baseOffsets, encodedChanges: changes.isEmpty ? nil : changes.encoded())
  }

  /// Those that follow its batches. If one cannot be decoded, none takes effect, as with an entry that is a change.
  package var changes: [StateChange] { (try? [StateChange](decoding: encodedChanges)) ?? [] }
}
