import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

extension [StoredRecords] {
  /// As batches of format 2, or as messages of format 1.
  ///
  /// - Parameter capacity: in bytes. Decompressed, they may be many times what was read.
  func converted(from start: Offset, toMessages: Bool, capacity: inout Int) throws -> ByteBuffer {
    var bytes = ByteBuffer()
    for stored in self where !stored.isHidden && bytes.readableBytes < capacity {
      if !toMessages {
        bytes.writeImmutableBuffer(try stored.converted().buffer)
      } else {
        var records = try stored.open()
        while let (offset, record) = records.next(), bytes.readableBytes < capacity {
          if offset >= start { MessageSet.write(record, at: offset, to: &bytes) }
        }
      }
    }
    capacity -= bytes.readableBytes
    return bytes
  }
}

extension [StoredSpan] {
  /// Clients drop a producer's records from such an offset up to its next marker, and expect each transaction once.
  var abortedTransactions: [FetchRequest.AbortedTransaction] {
    guard contains(where: { if case .batch(.aborted) = $0 { true } else { false } }) else { return [] }
    var (listed, open): ([FetchRequest.AbortedTransaction], Set<Int64>) = ([], [])
    for stored in batches {
      if case .aborted(let batch) = stored, let producer = batch.producer?.id, open.insert(producer).inserted {
        listed.append(.with { ($0.producer, $0.firstOffset) = (producer, Int64(batch.baseOffset.rawValue)) })
      } else if !open.isEmpty, case .topic(let batch) = stored, let marker = batch.marker {
        open.remove(marker.producer.id)
      }
    }
    return listed
  }
}
