import CommitLog
import NIOCore

/// What one request of the HTTP API reads.
struct ConsumedRecords {
  var records: [CommitLog.Record]
  /// The offset to ask for next.
  var next: Offset
  /// The log's end as of this answer.
  var end: Offset
}

extension RecordLog {
  /// Reads for async code what a Consume call would be answered; `max_bytes` counts the bytes of the values.
  func consume(_ request: ConsumeRequest) async throws -> ConsumedRecords {
    if request.offset >= extent.end, request.wait == nil || request.offset > extent.end { try await confirmEnd() }
    let extent = extent
    if !extent.contains(request.offset) {
      guard request.offset == extent.end, let wait = request.wait else {
        throw LogError.outOfRange(requested: request.offset, start: extent.start, end: extent.end)
      }
      guard try await LogReader(log: self).becomesReadable(request.offset, within: wait, on: eventLoop) else {
        return ConsumedRecords(records: [], next: request.offset, end: self.extent.end)
      }
    }
    let limits =
      switch request.shape {
      case .record: ConsumeLimits(records: 1, bytes: 1)
      case .records(let limits), .batches(let limits): limits
      }
    let batches = try await read(from: request.offset, maximumBytes: limits.bytes).get()
    return try take(batches, from: request.offset, limits: limits)
  }

  /// `confirmEnd` for async code.
  func confirmEnd() async throws { try await LogReader(log: self).confirmEnd(on: eventLoop) }

  /// The caller's thread may take its time to decompress; an event loop's may not.
  private func take(_ batches: [RecordBatch], from offset: Offset, limits: ConsumeLimits) throws -> ConsumedRecords {
    var taken = ConsumedRecords(records: [], next: offset, end: extent.end)
    var bytes = 0
    for batch in batches {
      var records = try batch.records.makeIterator(from: taken.next)
      while let record = records.next() {
        bytes += record.value.readableBytes
        guard taken.records.isEmpty || (taken.records.count < limits.records && bytes <= limits.bytes) else {
          return taken
        }
        taken.records.append(record)
        taken.next = record.offset.advanced(by: 1)
      }
    }
    return taken
  }
}
