import KafkaClient
package import LogFormat
package import ReplicatedState

/// The cluster that one mirror copies to. A call throws a ``MirrorRefusal`` or a ``MirrorError``.
package protocol MirrorTarget: Sendable {
  func view(withOffsets: Bool) async throws -> MirrorView
  func declare(_ topic: TopicDeclaration, validatesOnly: Bool) async throws
  func copy(_ copies: [PartitionCopy]) async throws
  func copy(_ offsets: [MirroredOffset]) async throws
  /// - Returns: the queues that were refused, with the reasons.
  func copy(queueStarts: [MirroredOffset]) async throws -> [String: String]
  func promote(ends: [TopicID: [Offset]], offsets: [MirroredOffset]) async throws
  func report(_ report: MirrorReport) async throws
  /// nil: the cluster checks no access.
  func acls() async throws -> Set<ACL>?
  func quotas() async throws -> Rights.Quotas
  func change(_ rights: Rights.Changes) async throws
}

package struct MirrorError: Error, CustomStringConvertible {
  /// Whether trying again can help without a person.
  package var isTransient: Bool
  package var description: String
  package var cause: (any Error)?

  package init(_ description: String, isTransient: Bool = false, cause: (any Error)? = nil) {
    (self.description, self.isTransient, self.cause) = (description, isTransient, cause)
  }
}

extension Error {
  /// Whether the error, from the source or the target, is transient.
  var mayPass: Bool {
    (self as? MirrorError)?.isTransient ?? (self as? KafkaClientError)?.isTransient
      ?? (self as? MirrorRefusal == .outdated)
  }
}
