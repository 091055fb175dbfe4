import ProgLogAPI

/// Reads single records of a partition. Records that lie close together and are asked for in order share a request.
package struct RecordFinder {
  /// A page is small, because the next record may be far away.
  private static let pageBytes: UInt32 = 64 << 10

  private let client: ProgLogClient
  private let topic: String
  private let partition: UInt32
  private let end: UInt64
  private var covered: Range<UInt64> = 0..<0
  private var page: [UInt64: Log_V2_Record] = [:]

  /// - Parameter end: no record from this offset on is found.
  package init(_ client: ProgLogClient, topic: String, partition: Int, end: UInt64) {
    self.client = client
    self.topic = topic
    self.partition = UInt32(clamping: partition)
    self.end = end
  }

  /// Returns nil if the partition has no record at the offset.
  package mutating func record(at offset: UInt64) async throws -> TopicRecord? {
    guard offset < self.end else { return nil }
    if !self.covered.contains(offset) {
      do {
        let response = try await self.client.fetch(
          topic: self.topic, partition: self.partition, offsets: offset..<self.end, bytes: Self.pageBytes)
        self.covered = offset..<max(offset, response.nextOffset)
        self.page = Dictionary(response.records.map { ($0.offset, $0) }) { $1 }
      } catch ProgLogError.outOfRange(_, let kept) {
        self.covered = 0..<(kept?.lowerBound ?? 0)
        self.page = [:]
      }
    }
    return self.page[offset].map { TopicRecord($0) }
  }
}
