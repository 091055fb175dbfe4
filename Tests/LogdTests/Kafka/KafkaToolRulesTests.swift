import Broker
import KafkaProtocol
import Testing

@testable import KafkaServer

@Suite struct KafkaToolRulesTests {
  @Test func `A pattern matches whole transactional IDs, by their characters`() throws {
    let ids = ["shop", "shop-1", "my-shop-1", "café"]
    #expect(try TransactionPattern.select(ids, matching: "shop-.*", by: \.self) == ["shop-1"])
    #expect(try TransactionPattern.select(ids, matching: "caf.", by: \.self) == ["café"])
    #expect(throws: TransactionPattern.Invalid.self) {
      try TransactionPattern.select([], matching: "(", by: \String.self)
    }
  }

  @Test func `A pattern is refused if it is too large for the IDs that it would search`() throws {
    let ids = [String](repeating: String(repeating: "a", count: 1000), count: 1000)
    #expect(try TransactionPattern.select(ids, matching: "a.*", by: \.self).count == 1000)
    #expect(try TransactionPattern.select([ids[0]], matching: "[ab]{1000}", by: \.self).count == 1)
    let error = #expect(throws: TransactionPattern.Invalid.self) {
      try TransactionPattern.select(ids, matching: "[ab]{1000}", by: \.self)
    }
    #expect(error?.reason.contains("the limit for 1000000 bytes of transactional IDs is 268") == true)
  }

  @Test func `A feature can be set only to the level that it has`() {
    func refusal(_ feature: String, _ level: Int16, kind: Int8 = 1) -> String? {
      var update = UpdateFeaturesRequest.Update()
      update.feature = feature
      update.level = level
      update.kind = kind
      return update.refusal?.message
    }
    #expect(refusal("metadata.version", 25) == nil && refusal("kraft.version", 0, kind: 2) == nil)
    #expect(refusal("transaction.version", 1, kind: 3)?.contains("cannot be lowered") == true)
    #expect(refusal("metadata.version", 30)?.contains("metadata.version=25") == true)
    #expect(refusal("kraft.version", 1) != nil && refusal("share.version", -1) != nil)
    #expect(refusal("group.version", 1, kind: 9) != nil)
  }
}
