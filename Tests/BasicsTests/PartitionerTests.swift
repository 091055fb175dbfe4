import Testing

@testable import Basics

@Suite("Partitions of keys")
struct PartitionerTests {
  /// From `murmur2` in `kafka.partitioner.default` of kafka-python 3.0.13, with the partition that follows among 3, 12 and 1000.
  private static let golden: [([UInt8], UInt32, [Int])] = [
    ([], 275_646_681, [0, 9, 681]),
    (Array("a".utf8), 2_731_586_172, [1, 4, 524]),
    (Array("ab".utf8), 316_155_434, [2, 2, 434]),
    (Array("abc".utf8), 479_470_107, [0, 3, 107]),
    (Array("21".utf8), 3_321_034_988, [0, 0, 340]),
    (Array("foobar".utf8), 3_504_634_814, [0, 6, 166]),
    (Array("a-little-bit-long-string".utf8), 3_308_985_760, [2, 8, 112]),
    (Array("a-little-bit-longer-string".utf8), 2_808_662_467, [2, 11, 819]),
    (Array("lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8".utf8), 4_236_069_325, [2, 5, 677]),
    (Array("schlüssel".utf8), 331_429_656, [0, 0, 656]),
    ([0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF], 4_223_673_747, [1, 7, 99]),
    ([0, 0, 0, 0], 850_957_120, [1, 4, 120]),
    ([0x80, 0x81, 0x82, 0x83, 0x84], 2_629_344_857, [0, 9, 209]),
  ]

  @Test("a key goes where Kafka's clients send it", arguments: golden)
  func places(key: [UInt8], hash: UInt32, places: [Int]) {
    // As keys are in a batch: at any address.
    let shifted: [UInt8] = [1] + key
    let found = shifted[1...].withUnsafeBytes { Partitioner.murmur2($0) }
    #expect(found == hash)
    #expect([3, 12, 1000].map { Partitioner.index(of: key, among: $0) } == places)
  }
}
