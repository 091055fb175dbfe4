import NIOCore
import Testing

@testable import LogFormat
@testable import ReplicatedState

@Suite struct GroupTableTests {
  private let time = Timestamp(microseconds: 7)

  private func apply(_ changes: [(String, GroupChange)], to table: inout GroupTable) throws {
    let entry = RecordBatch.groupChanges(GroupChanges(changes.map { ($0.0, $0.1) }), timestamp: time)
    table.apply(try #require(entry.groupChanges), at: time)
  }

  private func decoded(_ table: GroupTable) throws -> GroupTable {
    var buffer = ByteBuffer()
    table.encode(into: &buffer)
    #expect(buffer.readableBytes == 4 + table.byteCount)
    let decoded = try GroupTable(from: &buffer)
    #expect(buffer.readableBytes == 0)
    return decoded
  }

  @Test func `Places and members are kept, forgotten and deleted`() throws {
    var table = GroupTable()
    let (orders, audits) = (PartitionNumber(1), PartitionNumber(2))
    try apply(
      [
        ("a", .offsets([orders: .init(offset: 5, leaderEpoch: 2, metadata: "ü"), audits: .init(offset: 1)])),
        ("b", .generation(ByteBuffer(string: "members"))), ("a", .offsets([orders: .init(offset: 6)])),
      ], to: &table)
    #expect(table.groups["a"]?.offsets == [orders: .init(offset: 6), audits: .init(offset: 1)])
    #expect(table.groups["b"]?.generation == ByteBuffer(string: "members") && table.groups["b"]?.changedAt == time)
    #expect(try decoded(table) == table)
    try apply([("a", .forget([audits])), ("b", .delete)], to: &table)
    #expect(table.groups["a"]?.offsets == [orders: .init(offset: 6)] && table.groups["b"] == nil)
    #expect(try decoded(table) == table)
    table.removeDeleted(from: TopicTable())
    #expect(table.groups["a"]?.offsets == [:])
    try apply([("a", .delete)], to: &table)
    #expect(table == GroupTable())
  }

  @Test func `There is a bound, and deleting makes space`() throws {
    var table = GroupTable()
    let large = GroupChange.generation(ByteBuffer(repeating: 1, count: StateLimits.version2.groupBytes / 2))
    try apply([("a", large)], to: &table)
    #expect(!table.hasSpace(for: GroupChanges([("b", large)])) && table.hasSpace(for: GroupChanges([("a", large)])))
    let small = GroupChanges([("b", .offsets([:]))])
    #expect(table.hasSpace(for: small) && !table.hasSpace(for: small, reserved: StateLimits.version2.groupBytes))
    try apply([("b", large)], to: &table)
    #expect(table.groups["b"] == nil)
    try apply([("a", .delete), ("b", large)], to: &table)
    #expect(table.groups["b"] != nil && table.groups["a"] == nil)
  }

  @Test func `Damaged changes are refused`() {
    let bytes = GroupChanges([("a", .offsets([.log: .init(offset: 1, metadata: "m")]))]).encoded()
    for length in 0..<bytes.readableBytes {
      let piece = bytes.getSlice(at: 0, length: length) ?? ByteBuffer()
      #expect(throws: TopicFormatError.self) { try GroupChanges(decoding: piece) }
    }
  }
}
