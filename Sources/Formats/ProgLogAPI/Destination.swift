/// The gRPC metadata by which a call says whom it is meant for, and a response says who gave it. Release 0.4.0 ignores it.
package enum Destination {
  /// The ID of a cluster. A node of another cluster refuses the call.
  package static let clusterKey = "proglog-cluster"
  /// The name of a member. Another member relays the call to it, or refuses the call.
  package static let memberKey = "proglog-node"
  /// `ErrorInfo.reason` of a call that has reached another cluster, and was not executed.
  package static let unexpectedCluster = "UNEXPECTED_CLUSTER"
}
