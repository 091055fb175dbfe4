import ProgLogClient

/// A record that is on its way.
struct SentRecord: Sendable {
  let acknowledgement: Acknowledgement
  /// nil for the log.
  var partition: Int?
}

extension BoundedChannel<SentRecord> {
  func send(_ records: [SentRecord]) async throws {
    try await self.send(contentsOf: records, bytes: records.count * MemoryLayout<SentRecord>.size)
  }
}
