import Compression
import LogFormat
import NIOCore
import ReplicatedState

/// Where a stream of events continues in each of its partitions. Its text is an event's ID: `5f3a9c01-77d0e2b4/0:12,1:7`.
///
/// It holds all that a server needs, so that any member can resume the stream.
struct StreamPosition: Equatable, Sendable, CustomStringConvertible {
  /// The most partitions in one stream. Every event carries all their offsets, and a client sends them back in a
  /// header: with this many, the longest ID is below the 8 KiB that common proxies allow.
  static let maximumPartitions = 256

  /// Tells the topic from an earlier one of its name, whose offsets mean other records.
  let topic: UInt32
  /// Tells the cluster from one that was restored or recovered from it, which has its topics and reuses their offsets.
  /// It is nil in an ID of release 0.6.0.
  let cluster: UInt32?
  /// The next offset, by ascending partition.
  var partitions: [(index: Int, next: Offset)]

  static func tag(of topic: TopicID) -> UInt32 { UInt32(truncatingIfNeeded: topic.low) }
  static func tag(ofCluster id: String) -> UInt32 { CRC32.checksum(ByteBuffer(string: id)) }

  var description: String { tags + partitions.map(Self.text).joined(separator: ",") }

  /// The description without the offset of one partition.
  func text(around slot: Int) -> (before: String, after: String) {
    let before = partitions[..<slot].map { Self.text(of: $0) + "," }.joined()
    let after = partitions[(slot + 1)...].map { "," + Self.text(of: $0) }.joined()
    return ("\(tags)\(before)\(partitions[slot].index):", after)
  }

  private var tags: String { String(topic, radix: 16) + (cluster.map { "-" + String($0, radix: 16) } ?? "") + "/" }

  private static func text(of partition: (index: Int, next: Offset)) -> String {
    "\(partition.index):\(partition.next)"
  }

  static func == (one: Self, other: Self) -> Bool {
    one.topic == other.topic && one.cluster == other.cluster && one.partitions.elementsEqual(other.partitions, by: ==)
  }
}

extension StreamPosition {
  /// nil: no stream has such an ID.
  init?(_ text: some StringProtocol) {
    let halves = text.split(separator: "/", omittingEmptySubsequences: false)
    let tags = halves[0].split(separator: "-", omittingEmptySubsequences: false).map { UInt32($0, radix: 16) }
    guard halves.count == 2, tags.count <= 2, !tags.contains(nil), let topic = tags[0] else { return nil }
    self.init(topic: topic, cluster: tags.count == 2 ? tags[1] : nil, partitions: [])
    for part in halves[1].split(separator: ",", omittingEmptySubsequences: false) {
      let pair = part.split(separator: ":", omittingEmptySubsequences: false)
      guard pair.count == 2, let index = UInt32(pair[0]).map(Int.init), let next = UInt64(pair[1]),
        index > partitions.last?.index ?? -1, partitions.count < Self.maximumPartitions
      else { return nil }
      partitions.append((index, Offset(next)))
    }
  }
}
