import GroupProtocols
import Testing

struct GroupSettingValueTests {
  @Test(arguments: [("P1DT2H3M4.5S", 93_784.5), ("pt10m", 600), ("P2D", 172_800)] as [(String, Double)])
  func durationsAreThoseOfJava(text: String, seconds: Double) {
    #expect(QueueStart("by_duration:\(text)") == .age(.seconds(seconds)))
  }

  @Test(arguments: ["", "P", "PT", "P1DT", "P1H", "PT-1S", "PT1S1M", "PT1.5H", "1D"])
  func otherDurationsAreRefused(text: String) { #expect(QueueStart("by_duration:\(text)") == nil) }

  @Test(arguments: [
    ("share.delivery.count.limit", "0"), ("share.auto.offset.reset", "first"), ("share.lock", "1"),
    ("errors.deadletterqueue.topic.name", "log"), ("errors.deadletterqueue.topic.name", "a b"),
    ("consumer.session.timeout.ms", "5000"),
  ])
  func aRefusalNamesTheSetting(name: String, value: String) {
    let refusal = #expect(throws: GroupSetting.Refusal.self) { try GroupSettings().editing([name: value]) }
    #expect(refusal?.description.contains(name) == true)
  }

  @Test func aSettingThatIsDeletedHasItsDefault() throws {
    let set = try GroupSettings().editing(["proglog.key.order.enable": " TRUE"])
    #expect(set.hasKeyOrder)
    #expect(try set.editing(["proglog.key.order.enable": nil]) == GroupSettings())
  }
}
