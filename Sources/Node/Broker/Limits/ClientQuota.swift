import ReplicaInterface

/// The quota that applies to a caller.
package struct ClientQuota: Hashable, Sendable {
  /// The callers that share it.
  var scope: UsageScope
  /// Bytes a second.
  var rate: Int
}
