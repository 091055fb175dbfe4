import FuzzSupport
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

@testable import Broker
@testable import GroupProtocols

extension FuzzTarget {
  /// A stored group of the consumer protocol: its header, a member and a target, each behind a byte with its length.
  static let assignedGroup = FuzzTarget(
    "assigned-group", maximumBytes: 512,
    seeds: {
      var group = AssignedGroup()
      _ = group.heartbeat(joining("x"), client: "c", host: "h", matches: ["b"], groupTopics, now: .uptimeNanoseconds(0))
      guard case .records(let header, let records)? = group.takeChange() else {
        throw Violation("a join stores nothing")
      }
      let parts = [header] + records.sorted { $0.key < $1.key }.compactMap(\.value)
      return [parts.flatMap { [UInt8($0.readableBytes)] + Array(buffer: $0) }]
    },
    run: { input in
      var bytes = ByteBuffer(bytes: input)
      guard let header = bytes.readLengthPrefixedSlice(as: UInt8.self) else { return false }
      var records: [String: ByteBuffer] = [:]
      for key in ["m:x", "t:x"] { records[key] = bytes.readLengthPrefixedSlice(as: UInt8.self) }
      let now = NIODeadline.uptimeNanoseconds(0)
      guard var group = try? AssignedGroup(decoding: header, records: records, now: now) else { return false }
      try require(group.takeChange() == nil, "a group changes by being read")
      _ = group.heartbeat(joining("y"), client: "c", host: "h", matches: [], groupTopics, now: now)
      try require(group.description(named: "g", groupTopics).members.contains { $0.id == "y" }, "a member cannot join")
      return true
    })

  private static var groupTopics: GroupTopics { GroupTopics(table: TopicTable()) }

  private static func joining(_ member: String) -> ConsumerGroupHeartbeatRequest {
    .with { ($0.member, $0.topics, $0.owned, $0.rebalanceTimeoutMilliseconds) = (member, [Text("log")], [], 1) }
  }
}
