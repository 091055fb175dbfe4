import LogFormat
import NIOCore
import ReplicaInterface
import Testing

@testable import Broker

@Suite struct RecordWindowTests {
  private static let offsets = UInt64(100)..<130

  private static func value(at offset: UInt64) -> ByteBuffer { ByteBuffer(repeating: UInt8(offset), count: 100_000) }

  private static func batch(ofLog: Bool) throws -> StoredRecords {
    var log = RecordBatch.Builder()
    var topic = TopicBatch.Builder()
    for offset in offsets {
      log.append(value(at: offset), timestamp: .now)
      topic.append(key: ByteBuffer(string: "\(offset)"), value: value(at: offset), timestamp: .now)
    }
    let base = Offset(offsets.lowerBound)
    if ofLog {
      return .log(
        try log.finish().compressed(with: .gzip)
          .stamped(index: LogIndex(1), term: Term(1), baseOffset: base, appendTime: .now))
    }
    var batch = try topic.finish().compressed(with: .gzip)
    batch.stamp(baseOffset: base, term: Term(1))
    return .topic(batch)
  }

  @Test(arguments: [false, true], [0, 100, 111, 129] as [UInt64])
  func `Windows of 1 MiB give each record of a large batch once`(ofLog: Bool, start: UInt64) throws {
    let stored = try Self.batch(ofLog: ofLog)
    let decompressions = Gate().decompressions
    var original = try stored.open()
    var expected: [(offset: Offset, record: TopicRecord)] = []
    while let found = original.next() { if found.offset >= Offset(start) { expected.append(found) } }
    var read: [(offset: Offset, record: TopicRecord)] = []
    for _ in 0..<(expected.count + 10) / 11 {
      var window = try decompressions.window(of: stored, from: read.last?.offset.advanced(by: 1) ?? Offset(start))
      #expect(window.byteCount < RecordWindow.maximumBytes + 101_000)
      while let found = window.next() { read.append(found) }
    }
    #expect(read.map(\.offset) == expected.map(\.offset))
    let isSame = read.map(\.record) == expected.map(\.record)
    #expect(isSame)
  }
}
