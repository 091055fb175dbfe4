import NIOCore
import Testing

@testable import LogFormat
@testable import ReplicatedState

@Suite("Changes of topics as bytes")
struct TopicChangeTests {
  private static let id = TopicID(high: 0x0102, low: 0x0304)
  private static let settings = TopicSettings(retentionMilliseconds: 5, retentionBytes: 6)
  private static let idBytes: [UInt8] = [2, 1, 0, 0, 0, 0, 0, 0, 4, 3, 0, 0, 0, 0, 0, 0]
  private static let settingsBytes: [UInt8] = [2, 1, 5, 0, 0, 0, 0, 0, 0, 0, 2, 6, 0, 0, 0, 0, 0, 0, 0]

  private static func joined(_ parts: [UInt8]...) -> [UInt8] { Array(parts.joined()) }

  private static func number(_ value: UInt8) -> [UInt8] { [value, 0, 0, 0, 0, 0, 0, 0] }

  /// These bytes are in logs: they stay as they are.
  private static let samples: [(TopicChange, [UInt8])] = [
    (
      .create(id: id, name: "ab", partitions: 7, settings: settings),
      joined([1, 1], idBytes, [2, 97, 98, 7, 0, 0, 0], settingsBytes)
    ),
    (
      .create(id: id, name: "ab", partitions: 7, settings: TopicSettings(retentionBytes: 6)),
      joined([1, 1], idBytes, [2, 97, 98, 7, 0, 0, 0, 1, 2], number(6))
    ),
    (.alter(id: id, partitions: nil, settings: nil), joined([1, 2], idBytes, [0])),
    (.alter(id: id, partitions: 7, settings: nil), joined([1, 2], idBytes, [1, 7, 0, 0, 0])),
    (.alter(id: id, partitions: nil, settings: TopicSettings()), joined([1, 2], idBytes, [2, 0])),
    (.alter(id: id, partitions: 7, settings: settings), joined([1, 2], idBytes, [3, 7, 0, 0, 0], settingsBytes)),
    (
      .alter(id: id, partitions: nil, settings: TopicSettings(retentionBytes: 6, owner: "me")),
      joined([1, 2], idBytes, [2, 2, 2], number(6), [3, 2, 109, 101])
    ),
    (.delete(id: id), joined([1, 3], idBytes)),
    (
      .moveStarts(
        log: Offset(1), index: LogIndex(2), partitions: [PartitionNumber(9): Offset(4), PartitionNumber(8): Offset(3)]),
      joined([1, 4], number(1), number(2), [2, 0, 0, 0], [8, 0, 0, 0], number(3), [9, 0, 0, 0], number(4))
    ),
  ]

  @Test("each change has these bytes", arguments: samples)
  func bytes(change: TopicChange, bytes: [UInt8]) throws {
    #expect(Array(buffer: change.encoded()) == bytes)
    #expect(try TopicChange(decoding: ByteBuffer(bytes: bytes)) == change)
  }

  @Test("bytes that are cut off or go on are no change", arguments: samples)
  func length(change: TopicChange, bytes: [UInt8]) {
    for count in bytes.indices {
      #expect(throws: TopicFormatError.incomplete) { try TopicChange(decoding: ByteBuffer(bytes: bytes[..<count])) }
    }
    #expect(throws: TopicFormatError.trailingBytes(1)) { try TopicChange(decoding: ByteBuffer(bytes: bytes + [0])) }
  }

  @Test(
    "what a newer version wrote is refused as such",
    arguments: [
      ([2, 1], "format 2 of topic changes"),
      ([1, 99], "topic change 99"),
      (joined([1, 2], idBytes, [2, 1, 99, 0]), "topic setting 99"),
    ] as [([UInt8], String)])
  func newer(bytes: [UInt8], what: String) {
    let error = #expect(throws: TopicFormatError.self) { try TopicChange(decoding: ByteBuffer(bytes: bytes)) }
    #expect(
      error?.description == "\(what) is unknown to this version: a newer one wrote it, so upgrade this program")
  }

  @Test(
    "what no version writes is refused",
    arguments: [
      joined([1, 1], idBytes, [2, 97, 32]),
      joined([1, 1], idBytes, [0, 7, 0, 0, 0, 0]),
      joined([1, 2], idBytes, [4]),
      // A setting that is there twice.
      joined([1, 2], idBytes, [2, 2], [1], number(6), [1], number(6)),
      // Owners that are empty, and no text.
      joined([1, 2], idBytes, [2, 1], [3, 0]),
      joined([1, 2], idBytes, [2, 1], [3, 1, 255]),
      // Starts: more than there are partitions, that of `log`, and one twice.
      joined([1, 4], number(0), number(0), [1, 0, 1, 0]),
      joined([1, 4], number(0), number(0), [1, 0, 0, 0], [0, 0, 0, 0], number(0)),
      joined([1, 4], number(0), number(0), [2, 0, 0, 0], [8, 0, 0, 0], number(3), [8, 0, 0, 0], number(3)),
    ])
  func invalid(bytes: [UInt8]) {
    let error = #expect(throws: TopicFormatError.self) { try TopicChange(decoding: ByteBuffer(bytes: bytes)) }
    #expect(error?.description.contains("invalid: ") == true)
  }
}
