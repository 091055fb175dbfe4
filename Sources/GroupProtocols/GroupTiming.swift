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
}
