import RPCServer
import Testing

@testable import ProgLogClient

@Suite struct AppendTests {
  private static let parts = [
    PartitionAppend(topic: "leases", partition: 0, expectedEnd: 2),
    PartitionAppend(topic: "outbox", partition: 0, records: [TopicRecord(value: "a")]),
    PartitionAppend(topic: "orders", partition: 1, expectedEnd: 7, records: [TopicRecord(value: "b")]),
  ]

  private func append(after failure: RPCStatus) async throws -> (result: Result<[Range<UInt64>], any Error>, calls: Int)
  {
    let log = FakeLog()
    log.update { $0.failures["Append"] = [failure] }
    var result = Result<[Range<UInt64>], any Error>.success([])
    try await log.serve { client in
      do { result = .success(try await client.append(Self.parts)) } catch { result = .failure(error) }
    }
    return (result, log.calls("Append"))
  }

  @Test func `An append that surely was not made is tried again`() async throws {
    let (result, calls) = try await self.append(after: RPCStatus(.resourceExhausted, "busy", reason: "OVERLOADED", [:]))
    #expect(try result.get() == [2..<2, 0..<1, 7..<8])
    #expect(calls == 2)
  }

  @Test(arguments: [FakeLog.goingAway, RPCStatus(.unavailable, "lost", reason: "LEADERSHIP_LOST", [:])])
  func `An append that may have been made is not repeated, and says where to look`(failure: RPCStatus) async throws {
    let (result, calls) = try await self.append(after: failure)
    let error = #expect(throws: ProgLogError.self) { try result.get() }
    #expect(error?.description.contains(#"at offset 7 in partition 1 of topic "orders""#) == true)
    #expect(calls == 1)
  }

  @Test func `A refusal names the conditions that do not hold`() async throws {
    let (result, calls) = try await self.append(
      after: RPCStatus(.aborted, "no", reason: "UNEXPECTED_END", ["end_offsets": "2,9"]))
    let error = #expect(throws: UnexpectedEndError.self) { try result.get() }
    #expect(error?.mismatches == [.init(topic: "orders", partition: 1, expected: 7, actual: 9)])
    #expect(calls == 1)
  }
}
