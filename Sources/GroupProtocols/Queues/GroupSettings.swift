package import NIOCore

/// The settings of a group as they were set, and the values in effect that follow from them.
package struct GroupSettings: Hashable, Sendable {
  /// A queue that is created on purpose begins with these. With Kafka's defaults it would skip the records that are there already,
  /// run aborted jobs, use up its retries at once, and write dead letters that cannot be sent back.
  package static let ofNewQueue: [GroupSetting: String] = [
    .start: "earliest", .isolation: "read_committed", .backoff: "1000", .copiesDeadLetters: "true",
  ]

  package let written: [String: String]
  package let start: QueueStart
  package let readsCommitted: Bool
  package let lockDuration: TimeAmount
  package let deliveryLimit: Int
  package let maximumLocks: Int
  package let allowsRenewal: Bool
  package let deadLetterTopic: String?
  package let copiesDeadLetters: Bool
  package let delayMilliseconds: Int64
  package let hasKeyOrder: Bool
  private let firstBackoffMilliseconds: Int64
  private let maximumBackoffMilliseconds: Int64

  /// - Parameter written: from the table, where only ``editing(_:)`` puts values.
  package init(_ written: [String: String] = [:]) {
    func text(_ setting: GroupSetting) -> String { written[setting.rawValue] ?? setting.defaultValue }
    func number(_ setting: GroupSetting) -> Int64 { Int64(text(setting)) ?? 0 }
    self.written = written
    start = QueueStart(text(.start)) ?? .earliest
    readsCommitted = text(.isolation) == "read_committed"
    lockDuration = .milliseconds(number(.lockDuration))
    (deliveryLimit, maximumLocks) = (Int(number(.deliveryLimit)), Int(number(.maximumLocks)))
    allowsRenewal = text(.allowsRenewal) == "true"
    deadLetterTopic = text(.deadLetterTopic).isEmpty ? nil : text(.deadLetterTopic)
    copiesDeadLetters = text(.copiesDeadLetters) == "true"
    delayMilliseconds = number(.delay)
    hasKeyOrder = text(.keyOrder) == "true"
    firstBackoffMilliseconds = number(.backoff)
    // The default maximum does not shorten a backoff that was set.
    let hasMaximum = written[GroupSetting.maximumBackoff.rawValue] != nil
    maximumBackoffMilliseconds = max(hasMaximum ? 0 : number(.backoff), number(.maximumBackoff))
  }

  /// The value in effect.
  package subscript(setting: GroupSetting) -> String { written[setting.rawValue] ?? setting.defaultValue }

  /// - Parameter edits: nil returns a setting to its default.
  package func editing(_ edits: [String: String?]) throws(GroupSetting.Refusal) -> GroupSettings {
    var written = written
    for (name, text) in edits.sorted(by: { $0.key < $1.key }) {
      let setting = try GroupSetting(named: name)
      written[name] = try text.map(setting.spelling)
    }
    let edited = GroupSettings(written)
    try edited.require(.shareHeartbeatInterval, below: .shareSessionTimeout)
    try edited.require(.consumerHeartbeatInterval, below: .consumerSessionTimeout)
    return edited
  }

  private func require(_ interval: GroupSetting, below timeout: GroupSetting) throws(GroupSetting.Refusal) {
    if (Int(self[interval]) ?? 0) < (Int(self[timeout]) ?? 0) { return }
    throw .init(
      description:
        "\(timeout.rawValue) (\(self[timeout])) must be greater than \(interval.rawValue) (\(self[interval]))")
  }

  func backoffMilliseconds(after deliveries: UInt16) -> UInt32 {
    // The first backoff has 31 bits at most.
    let doublings = min(max(Int(deliveries) - 1, 0), 31)
    return UInt32(clamping: min(firstBackoffMilliseconds << doublings, maximumBackoffMilliseconds))
  }
}
