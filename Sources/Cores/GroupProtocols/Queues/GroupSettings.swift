package import NIOCore
import ReplicatedState

/// The settings of a group as they were set, and the values in effect that follow from them.
package struct GroupSettings: Hashable, Sendable {
  /// A queue that is created on purpose begins with these. With Kafka's defaults it would skip the records that are there already,
  /// run aborted jobs, use up its retries at once, and write dead letters that cannot be sent back. Its retries take half an hour.
  package static let ofNewQueue: [GroupSetting: String] = [
    .start: "earliest", .isolation: "read_committed", .backoff: "1000", .copiesDeadLetters: "true",
    .deliveryLimit: "12",
  ]

  /// The ``GroupSetting/owner`` of the queue in which a redrive keeps its progress.
  package static let redriveOwner = "logctl queues redrive"

  package static func usualDeadLetterTopic(of queue: String) -> String { "\(queue).dead" }

  /// Names the queue on the dead-letter topic that remembers which letters were sent back.
  package static func redriveQueue(of queue: String) -> String { "\(queue).redrive" }

  /// The table keeps two notes of the server among the settings. Clients can neither see nor set them.
  private static let fixedTopicsKey = "proglog.internal.fixed.topics"
  private static let deadLetterAuthorKey = "proglog.internal.deadletter.author"

  /// The settings that clients have set.
  package let written: [String: String]
  /// Whether the queue's topics were named, so that a subscription cannot add one.
  package var hasFixedTopics: Bool
  /// The user who named the dead-letter topic, as the broker encodes it. It is nil if that is not known.
  package var deadLetterAuthor: String?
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
  package let maximumRecords: Int
  package let timeHeader: String?
  package let isPaused: Bool
  private let firstBackoffMilliseconds: Int64
  private let maximumBackoffMilliseconds: Int64

  /// - Parameter stored: from the table, which has the value of ``stored`` and the ``QueueNotes``.
  package init(_ stored: [String: String] = [:]) {
    var written = stored.filter { !QueueNotes.isNote($0.key) }
    let fixedTopics = written.removeValue(forKey: Self.fixedTopicsKey)
    deadLetterAuthor = written.removeValue(forKey: Self.deadLetterAuthorKey)
    hasFixedTopics = fixedTopics.map { $0 == "true" } ?? Self.impliesFixedTopics(written)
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
    maximumRecords = Int(number(.maximumRecords))
    timeHeader = text(.timeHeader).isEmpty ? nil : text(.timeHeader)
    isPaused = text(.paused) == "true"
    firstBackoffMilliseconds = number(.backoff)
    // The default maximum does not shorten a backoff that was set.
    let hasMaximum = written[GroupSetting.maximumBackoff.rawValue] != nil
    maximumBackoffMilliseconds = max(hasMaximum ? 0 : number(.backoff), number(.maximumBackoff))
  }

  /// The settings with the server's notes, for the table.
  package var stored: [String: String] {
    var stored = written
    if hasFixedTopics != Self.impliesFixedTopics(written) { stored[Self.fixedTopicsKey] = "\(hasFixedTopics)" }
    if deadLetterTopic != nil { stored[Self.deadLetterAuthorKey] = deadLetterAuthor }
    return stored
  }

  /// Release 0.3.0 wrote no note, but gave these settings to each queue that was created with its topics.
  private static func impliesFixedTopics(_ written: [String: String]) -> Bool {
    [GroupSetting.start, .isolation, .backoff, .copiesDeadLetters].allSatisfy { written[$0.rawValue] != nil }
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
    var edited = GroupSettings(written)
    edited.hasFixedTopics = hasFixedTopics
    edited.deadLetterAuthor = deadLetterAuthor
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

  var lockMilliseconds: UInt32 { UInt32(clamping: lockDuration.nanoseconds / 1_000_000) }

  func backoffMilliseconds(after deliveries: UInt16) -> UInt32 {
    // The first backoff has 31 bits at most.
    let doublings = min(max(Int(deliveries) - 1, 0), 31)
    return UInt32(clamping: min(firstBackoffMilliseconds << doublings, maximumBackoffMilliseconds))
  }
}
