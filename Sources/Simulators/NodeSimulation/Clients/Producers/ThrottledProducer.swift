import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

/// Gives itself a quota, and writes more than that allows. Every node that knows the quota has to say so, also a new leader.
final class ThrottledProducer {
  private static let partition = PartitionKey(topic: "metered", index: 0)
  private static let user = "metered"
  private static let bytesPerSecond = 400
  /// One second's worth is free.
  private static let recordBytes = bytesPerSecond + 100
  /// A node that has just started knows no quotas until it has confirmed them with a quorum, which it tries periodically.
  private static let confirmationTime = TimeAmount.seconds(3)

  private let context: ClientContext
  private let administrator: KafkaClient
  /// A user of its own, because administrators have no quota.
  private let client: KafkaClient
  private var knowsQuotaBy: [String: NIODeadline] = [:]

  init(_ context: ClientContext) {
    self.context = context
    administrator = KafkaClient("quotas", context)
    client = KafkaClient("throttled", context, user: Self.user)
    client.expectsProgress = false
  }

  func start() {
    administrator.create(Self.partition.topic, settings: [ConfigEntry("retention.ms", 1)]) { [self] in
      guard context.world.checksAccess else { return setQuota() }
      administrator.createACL(.allow, .write, of: Self.partition.topic, for: Self.user) { _ in self.setQuota() }
    }
  }

  private func setQuota() {
    var entry = AlterClientQuotasRequest.Entry()
    entry.entity = [.with { ($0.type, $0.name) = ("client-id", client.name) }]
    entry.operations = [.with { ($0.key, $0.value) = ("producer_byte_rate", Double(Self.bytesPerSecond)) }]
    let request = AlterClientQuotasRequest.with { $0.entries = [entry] }
    administrator.retry(request, to: .anyNode) { [self] _, error, _ in
      guard error == .none else { return administrator.unexpected(error, from: .alterClientQuotas) }
      write(quotaSetBy: context.world.commitIndex)
    }
  }

  private func write(quotaSetBy index: LogIndex) {
    guard !context.isFinishing else {
      administrator.close()
      return client.close()
    }
    let record = TopicRecord(
      value: ByteBuffer(repeating: 0, count: Self.recordBytes), timestamp: .init(milliseconds: 0))
    administrator.withLeader { [self] node in
      let before = context.world.progress(of: node)
      client.send(ProduceRequest([record], to: Self.partition), to: .node(node)) { [self] response in
        if let response, response.result?.error == KafkaErrorCode.none, let before, before.applied >= index,
          before.life == context.world.progress(of: node)?.life
        {
          check(isThrottled: response.throttleMilliseconds > 0, by: "\(node) in life \(before.life)")
        }
        if response?.result?.error != KafkaErrorCode.none { administrator.forgetLeader() }
        let pause = TimeAmount.milliseconds(Int64(min(response?.throttleMilliseconds ?? 0, 1000)))
        context.world.schedule(in: pause + context.milliseconds(100...500)) { self.write(quotaSetBy: index) }
      }
    }
  }

  private func check(isThrottled: Bool, by process: String) {
    let now = context.world.now
    if isThrottled {
      knowsQuotaBy[process] = now
      return context.world.cover("a producer is throttled")
    }
    let deadline = knowsQuotaBy[process] ?? now + Self.confirmationTime
    knowsQuotaBy[process] = deadline
    context.reporter.require(now < deadline, "a quota holds", "\(process) does not throttle")
  }
}
