import FuzzSupport
import NIOCore

@testable import Broker
@testable import GroupProtocols

extension FuzzTarget {
  /// Fuzzes bytes from another group member, read as a subscription and as an assignment.
  static let consumerProtocol = FuzzTarget(
    "consumer-protocol", maximumBytes: 256,
    seeds: {
      [ConsumerProtocol.subscription(to: ["orders", "a"]), ConsumerProtocol.bytes(of: ["orders": [0, 2], "a": []])]
        .map { Array($0.readableBytesView) }
    },
    run: { input in
      let assignment = ConsumerProtocol.assignment(in: ByteBuffer(bytes: input))
      try require(
        ConsumerProtocol.assignment(in: ConsumerProtocol.bytes(of: assignment)) == assignment,
        "an assignment does not read back")
      _ = ConsumerProtocol.ownedPartitions(inSubscription: ByteBuffer(bytes: input))
      _ = ConsumerProtocol.hasUserData(inAssignment: ByteBuffer(bytes: input))
      guard let topics = ConsumerProtocol.topics(inSubscription: ByteBuffer(bytes: input)) else {
        return !assignment.isEmpty
      }
      try require(
        ConsumerProtocol.topics(inSubscription: ConsumerProtocol.subscription(to: topics)) == topics,
        "a subscription does not read back")
      let subscribers = [topics, ["orders"], topics].enumerated().map {
        RangeAssignor.Subscriber(id: "\($0)", topics: $1)
      }
      let assigned = RangeAssignor.assign(subscribers) { $0.utf8.count }
      for topic in topics {
        let partitions = assigned.values.flatMap { $0[topic] ?? [] }.sorted()
        try require(partitions == Array(0..<topic.utf8.count), "partitions \(partitions) of \(topic) are assigned")
      }
      return true
    })
}
