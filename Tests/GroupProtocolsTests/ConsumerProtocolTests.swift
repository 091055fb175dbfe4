import NIOCore
import Testing

@testable import GroupProtocols

@Suite struct ConsumerProtocolTests {
  @Test func `Messages have the bytes of Kafka's version 0`() {
    #expect(
      Array(ConsumerProtocol.subscription(to: ["b", "a"]).readableBytesView)
        == [0, 0, 0, 0, 0, 2, 0, 1, 97, 0, 1, 98, 0, 0, 0, 0])
    #expect(
      Array(ConsumerProtocol.bytes(of: ["a": [7]]).readableBytesView)
        == [0, 0, 0, 0, 0, 1, 0, 1, 97, 0, 0, 0, 1, 0, 0, 0, 7, 0, 0, 0, 0])
  }

  @Test func `An assignment of a later version is read, without repeated or negative partitions`() {
    let partitions: [UInt8] = [0, 0, 0, 4, 0, 0, 0, 2, 255, 255, 255, 255, 0, 0, 0, 1, 0, 0, 0, 2]
    let bytes = ByteBuffer(bytes: [0, 3, 0, 0, 0, 1, 0, 1, 97] + partitions + [255, 255, 255, 255, 9, 9])
    #expect(ConsumerProtocol.assignment(in: bytes) == ["a": [1, 2]])
    #expect(ConsumerProtocol.assignment(in: ByteBuffer(bytes: bytes.readableBytesView.prefix(14))).isEmpty)
  }

  @Test(
    arguments: [
      (0, [[], [], []]), (2, [[0], [1], []]), (3, [[0], [1], [2]]), (8, [[0, 1, 2], [3, 4, 5], [6, 7]]),
    ] as [(Int, [[Int]])])
  func `Members get runs of partitions in the order of their IDs`(count: Int, expected: [[Int]]) {
    let subscribers = ["c", "a", "b"].map { RangeAssignor.Subscriber(id: $0, topics: ["t"]) }
    let assigned = RangeAssignor.assign(subscribers) { _ in count }
    #expect(["a", "b", "c"].map { assigned[$0]?["t"] ?? [] } == expected)
  }

  @Test func `A topic is divided among its own subscribers, static ones first`() {
    let assigned = RangeAssignor.assign([
      .init(id: "a", topics: ["t", "u"]), .init(id: "z", instance: "pod-0", topics: ["t"]),
    ]) { _ in 2 }
    #expect(assigned == ["z": ["t": [0]], "a": ["t": [1], "u": [0, 1]]])
  }
}
