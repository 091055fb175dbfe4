import CommitLog
import LogFormat
import NIOCore
import ReplicatedState

extension Log {
  /// Returns the values of the topic `log`, from offset 0.
  func values() throws -> [String] {
    var values: [String] = []
    while values.count < flushedEnd.nextOffset.rawValue {
      for batch in try read(from: Offset(UInt64(values.count)), maximumBytes: 1 << 20) where batch.kind == .records {
        values += try batch.records.map { String(buffer: $0.value) }
      }
    }
    return values
  }

  /// Returns the values of a topic's first partition, from offset 0.
  func values(of topic: String) throws -> [String] {
    guard let partition = derivedState.topics.number(of: 0, in: topic) else { return [] }
    var values: [String] = []
    while true {
      let batches = try read(partition, from: Offset(UInt64(values.count)), maximumBytes: 1 << 20)
      guard !batches.isEmpty else { return values }
      for batch in batches { values += try batch.records.map { String(buffer: $0.record.value ?? ByteBuffer()) } }
    }
  }
}
