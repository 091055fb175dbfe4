package import NIOCore

/// A batch as another cluster's broker has sent it. Only its length and its checksum are checked.
package struct ForeignBatch: Sendable {
  /// Well below the entry of any cluster.
  private static let rewrittenBytes = 32 << 10

  /// Only for its header.
  private let raw: TopicBatch
  package let offsets: Range<Offset>

  /// Takes one from the front; nil if only a part of one is left, as brokers cut their answers anywhere.
  package init?(from source: inout ByteBuffer) throws(TopicBatchError) {
    let length: Int
    do { length = try TopicBatch.encodedLength(in: source) } catch {
      if case .incomplete = error { return nil }
      throw error
    }
    guard let bytes = source.readSlice(length: length) else { return nil }
    raw = TopicBatch(wellFormed: bytes)
    let (expected, found): (UInt32, UInt32) = (raw.field(at: TopicBatchLayout.checksum), TopicBatch.checksum(of: bytes))
    guard expected == found else { throw .checksum(expected: expected, found: found) }
    let (base, last): (Int64, Int32) = (
      raw.field(at: TopicBatchLayout.baseOffset), raw.field(at: TopicBatchLayout.lastOffsetDelta)
    )
    let count: Int32 = raw.field(at: TopicBatchLayout.count)
    guard count >= 0, last >= 0, count - 1 <= last else { throw .count(count, lastOffsetDelta: last) }
    guard base >= 0, base < .max - Int64(last) else { throw .baseOffset(base, count: count) }
    guard TopicCodec(raw.attributes) != nil else { throw .attributes(raw.attributes.rawValue) }
    offsets = raw.baseOffset..<raw.nextOffset
  }

  package var leaderEpoch: Int32 { raw.leaderEpoch }
  package var hasHoles: Bool { raw.hasHoles }
  /// Whether it has records for consumers.
  private var hasRecords: Bool { !raw.isControl && raw.count > 0 }
  package var marker: TransactionMarker? {
    var bytes = raw.buffer
    return raw.isControl ? (try? TopicBatch(decoding: &bytes, mayHaveHoles: true))?.marker : nil
  }

  /// nil outside a transaction.
  package var transactionalProducer: Int64? {
    raw.isTransactional ? raw.field(at: TopicBatchLayout.producerID, as: Int64.self) : nil
  }

  /// Its records from `start` on, as batches that a log can store.
  ///
  /// The records' bytes stay as they are unless `start` is among them. The header loses the marks of a transaction and of Kafka's
  /// cleaner, and ends at the last record.
  package func storable(from start: Offset) throws(TopicBatchError) -> [TopicBatch] {
    guard hasRecords else { return [] }
    let attributes = raw.attributes.subtracting([.transactional, .deleteHorizon])
    let last = raw.hasHoles ? try lastOffsetDelta() : raw.span - 1
    var bytes = raw.buffer
    if attributes != raw.attributes || last != raw.span - 1 {
      bytes = ByteBuffer(bytes: bytes.readableBytesView)
      bytes.setInteger(attributes.rawValue, at: TopicBatchLayout.attributes)
      bytes.setInteger(last, at: TopicBatchLayout.lastOffsetDelta)
      TopicBatch.seal(&bytes)
    }
    let batch = try TopicBatch(decoding: &bytes, mayHaveHoles: true)
    return start <= batch.baseOffset ? [batch] : try Self.rewrite(batch, from: start)
  }

  private func lastOffsetDelta() throws(TopicBatchError) -> UInt32 {
    let payload = try raw.decompressedPayload()
    return try payload.withUnsafeReadableBytes { bytes throws(TopicBatchError) in
      var (position, last) = (0, UInt32(0))
      for number in 0..<raw.count {
        do throws(TopicRecordError) {
          let frame = try TopicRecordFrame(in: bytes, at: position)
          guard frame.offsetDelta >= 0, frame.offsetDelta < raw.span else { throw .offsetDelta(frame.offsetDelta) }
          (position, last) = (frame.end, UInt32(frame.offsetDelta))
        } catch { throw .malformedRecord(number: number, error) }
      }
      return last
    }
  }

  /// Not compressed, and so in several batches.
  private static func rewrite(_ batch: TopicBatch, from start: Offset) throws(TopicBatchError) -> [TopicBatch] {
    let payload = try batch.recordPayload()
    var (batches, open) = ([TopicBatch](), JoinedRecords?.none)
    payload.forEachRecord { frame, bytes in
      guard batch.baseOffset.advanced(by: frame.offsetDelta) >= start else { return }
      if let held = open?.byteCount, held + frame.end - frame.fields > rewrittenBytes, let full = open.take() {
        batches.append(full.batch)
      }
      if open == nil { open = JoinedRecords(beginningWith: frame, of: batch) }
      open?.append(frame, in: bytes, of: batch)
    }
    batches += open.map { [$0.batch] } ?? []
    return batch.hasAppendTime ? batches.map { $0.withAppendTime(batch.maximumTimestamp) } : batches
  }
}
