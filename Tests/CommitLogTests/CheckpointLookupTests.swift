import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

struct CheckpointLookupTests {
  private static let count: UInt32 = 12

  @Test(arguments: [[], [1], [12], [1, 2, 3, 4, 5], [2, 5, 6, 11], Array(2...11), Array(1...12)] as [[UInt32]])
  func `A segment knows where each partition begins, whichever were deleted`(deleted: [UInt32]) throws {
    let tiered = try TieredLog(Array(repeating: TopicSettings(), count: Int(Self.count)))
    for number in 1...Self.count {
      for _ in 0..<number % 3 { try tiered.write(to: number) }
    }
    for number in deleted { try tiered.change(.delete(id: TopicID(high: 0, low: UInt64(number)))) }
    try tiered.append([.mergeChange(.endSegment, timestamp: tiered.now)])
    try tiered.change(
      .create(id: TopicID(high: 1, low: 0), name: TopicName("later"), partitions: 1, settings: TopicSettings()))
    let store = try #require(try tiered.log.view().segments.last?.open()).store
    for number in 0...Self.count + 2 {
      let exists = (1...Self.count).contains(number) && !deleted.contains(number)
      #expect(try store.nextOffset(of: PartitionNumber(number)) == (exists ? Offset(UInt64(number % 3)) : nil))
    }
  }
}
