package import NIOCore

/// The pace of groups whose coordinator assigns the partitions. Simulations shorten it.
package struct GroupTiming: Sendable {
  /// Kafka's `group.consumer.session.timeout.ms` and `group.consumer.heartbeat.interval.ms`.
  package var sessionTimeout = TimeAmount.seconds(45)
  package var heartbeatInterval = TimeAmount.seconds(5)
  /// Between the heartbeats of a member that waits for partitions.
  package var waitingInterval = TimeAmount.milliseconds(500)
  /// Between two targets, so that members that start together cost few, and between two looks at the topics.
  package var assignmentInterval = TimeAmount.seconds(1)

  package init() {}

  /// Returns the pace of a group for which these settings were written.
  package func applying(_ written: [String: String]) -> Self {
    func time(_ setting: GroupSetting) -> TimeAmount? {
      written[setting.rawValue].flatMap { Int64($0) }.map { TimeAmount.milliseconds($0) }
    }
    var timing = self
    timing.sessionTimeout = time(.consumerSessionTimeout) ?? sessionTimeout
    if let interval = time(.consumerHeartbeatInterval) {
      (timing.heartbeatInterval, timing.waitingInterval) = (interval, min(interval, waitingInterval))
    }
    return timing
  }
}
