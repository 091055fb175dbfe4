import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Testing

@testable import Broker
@testable import ConfigFiles

@Suite("Limits for users and topics")
struct UsageLimitTests {
  private static let yaml = """
    topics:
      shop.*: {produce-rate: 10KiB, partitions: 5, kept-bytes: 10GiB}
      shop.hot: {produce-rate: 1KiB}
      "*": {consume-rate: 1MiB}
    users:
      shop/till: {produce-rate: 2KiB}
    """

  private func limits(_ yaml: String = yaml) throws(EditedFileError) -> UsageLimits {
    try UsageLimits(bytes: Array(yaml.utf8))
  }

  @Test("a topic has the limits of its name and of all that it begins with")
  func matching() throws {
    let limits = try limits()
    func scopes(_ topic: String) -> [String] { limits.limits(on: topic).map { "\($0.scope)" }.sorted() }
    #expect(scopes("shop.hot") == ["topic shop.hot", "topics *", "topics shop.*"])
    #expect(scopes("shop.") == ["topics *", "topics shop.*"])
    #expect(scopes("shop") == ["topics *"] && scopes("log") == ["topics *"])
  }

  @Test(
    "what is wrong in a file is said with its line",
    arguments: [
      ("", "it is empty; write \"topics:\""),
      ("topic: {}", "line 1: there is no \"topic\" here; use users and topics"),
      ("topics:\n  a b: {partitions: 1}", "line 2: "),
      ("topics:\n  a*b: {partitions: 1}", "line 2: "),
      ("topics:\n  a: {rate: 1}", "line 2: there is no limit \"rate\"; use produce-rate"),
      ("users:\n  a: {partitions: 1}", "line 2: partitions is a limit of topics, not of users"),
      ("topics:\n  a: {partitions: many}", "line 2: \"many\" is not a number of partitions"),
      ("topics:\n  a: {produce-rate: 0}", "line 2: \"0\" is out of range"),
      ("topics:\n  a: {produce-rate: 10m}", "line 2: \"10m\" is one size to Docker"),
      ("topics:\n  a: 5", "line 2: this is not a mapping"),
    ])
  func errors(yaml: String, expected: String) {
    let error = #expect(throws: EditedFileError.self) { try limits(yaml) }
    #expect(error?.description.hasPrefix(expected) == true, "\(error?.description ?? "")")
  }

  // MARK: Rates

  private func wait(
    _ meter: inout UsageMeter, _ bytes: Int, on topic: String, by user: String? = nil, at seconds: Double
  ) throws(UsageRefusal) -> Double {
    let now = NIODeadline.uptimeNanoseconds(UInt64((100 + seconds) * 1e9))
    return Double(try meter.charge(.produce, bytes: bytes, on: topic, by: user, now: now).get().nanoseconds) / 1e9
  }

  @Test("bytes count however large the debt is, and an answer has ten seconds' worth")
  func debts() {
    var meter = UsageMeter()
    let (now, quota) = (NIODeadline.uptimeNanoseconds(1), ClientQuota(scope: .user("ann"), rate: 1000))
    let waits = (0..<2).map { _ in meter.count(.produce, bytes: 11_000, on: "t", by: "ann", quota: quota, now: now) }
    #expect(waits == [.seconds(10), .seconds(21)])
    #expect(meter.allowance(.consume, on: "t", by: "ann", quota: quota) == 10_000)
    #expect(meter.allowance(.consume, on: "t", by: "ann") == .max)
    #expect(meter.count(.produce, bytes: 0, on: "t", by: "ann", now: now) == .zero)
  }

  @Test("who takes more than a second's worth waits for it, and all who share a limit wait for each other")
  func rates() throws {
    var meter = UsageMeter()
    meter.limits = try limits()
    #expect(try wait(&meter, 10 << 10, on: "shop.a", at: 0) == 0)
    #expect(try wait(&meter, 10 << 10, on: "shop.b", at: 0) == 1)
    #expect(try wait(&meter, 0, on: "shop.a", at: 2) == 0)
    #expect(try wait(&meter, 10 << 10, on: "pay", at: 0) == 0)
    // The lowest of the limits that apply.
    #expect(try wait(&meter, 4 << 10, on: "shop.hot", at: 10) == 3)
    #expect(try wait(&meter, 4 << 10, on: "shop.a", by: "shop/till", at: 20) == 1)
    #expect(try wait(&meter, 4 << 10, on: "log", by: "shop/till", at: 22) == 1)
  }

  @Test("who owes more than ten seconds is refused, by the name of the limit")
  func refusal() throws {
    var meter = UsageMeter()
    meter.limits = try limits()
    #expect(try wait(&meter, 11 << 10, on: "shop.hot", at: 0) == 10)
    let refusal = #expect(throws: UsageRefusal.self) { try wait(&meter, 1, on: "shop.hot", at: 0.5) }
    #expect(refusal?.description.hasPrefix("topic shop.hot may produce 1KiB a second") == true)
    #expect(try wait(&meter, 0, on: "shop.hot", at: 1) == 9)
    // New limits begin anew.
    meter.limits = try limits("topics:\n  shop.hot: {produce-rate: 2KiB}")
    #expect(try wait(&meter, 2 << 10, on: "shop.hot", at: 1) == 0)
  }

  // MARK: Partitions and bytes

  private func create(_ name: String, _ partitions: Int, keeps: UInt64?) throws -> TopicChange {
    .create(
      id: TopicID(high: 0, low: UInt64(name.hashValue.magnitude)), name: try TopicName(name), partitions: partitions,
      settings: TopicSettings(retentionBytes: keeps))
  }

  @Test("topics of a separate entry neither have nor use the limits of shorter prefixes")
  func separate() throws {
    let limits = try limits(
      "topics:\n  shop*: {partitions: 5}\n  shopfloor.*: !separate {}\n  shopfloor.a*: {}\n  \"*\": {partitions: 99}")
    #expect(
      limits.limits(on: "shopfloor.a").map { "\($0.scope)" } == [
        "topics *", "topics shopfloor.*", "topics shopfloor.a*",
      ])
    var table = TopicTable()
    let foreign = try create("shopfloor.wages", 50, keeps: nil)
    try limits.check(foreign, in: table)
    table.apply(foreign)
    try limits.check(try create("shop.a", 5, keeps: nil), in: table)
    #expect(throws: UsageRefusal.self) { try limits.check(try create("shop.a", 6, keeps: nil), in: table) }
  }

  @Test("topics of a pattern may have so many partitions and be set to keep so many bytes together")
  func topics() throws {
    let limits = try limits()
    var table = TopicTable()
    table.apply(try create("shop.a", 2, keeps: 2 << 30))
    table.apply(try create("pay", 50, keeps: nil))
    func refusal(_ change: TopicChange) -> String? {
      do throws(UsageRefusal) { try limits.check(change, in: table) } catch { return error.description }
      return nil
    }
    #expect(refusal(try create("shop.b", 3, keeps: 2 << 30)) == nil)
    #expect(
      refusal(try create("shop.b", 4, keeps: 1))?.hasPrefix(
        "topics shop.* may have 5 partitions in all, and would have 6")
        == true)
    #expect(refusal(try create("shop.b", 1, keeps: nil))?.contains("set --retention-bytes") == true)
    #expect(
      refusal(try create("shop.b", 2, keeps: 4 << 30))?.contains("may keep 10GiB in all, and would keep 12GiB") == true)
    #expect(refusal(try create("pay.more", 900, keeps: nil)) == nil)

    let id = try #require(table.topic(named: TopicName("shop.a"))).id
    #expect(refusal(.alter(id: id, partitions: 6, settings: nil))?.contains("would have 6") == true)
    #expect(refusal(.alter(id: id, partitions: nil, settings: TopicSettings()))?.contains("--retention-bytes") == true)
    #expect(refusal(.delete(id: id)) == nil)
    // Usage that is already over the limit may be reduced step by step.
    table.apply(.alter(id: id, partitions: 9, settings: TopicSettings(retentionBytes: 3 << 30)))
    #expect(refusal(.alter(id: id, partitions: nil, settings: TopicSettings(retentionBytes: 2 << 30))) == nil)
    #expect(refusal(.alter(id: id, partitions: nil, settings: TopicSettings(retentionBytes: 4 << 30))) != nil)
  }
}
