import GRPCCore
import GRPCProtobuf
import ProgLogAPI
import Synchronization

/// A cluster as one of its nodes describes it.
struct ClusterIdentity: Sendable, Hashable, CustomStringConvertible {
  /// `nil` if the node is in no cluster, or runs a release that does not tell this caller.
  var id: String?
  var members: Set<String> = []

  /// Without both IDs, only the lack of a common member shows that two clusters differ.
  func contradicts(_ other: ClusterIdentity) -> Bool {
    if let id, let otherID = other.id { return id != otherID }
    return !self.members.isEmpty && !other.members.isEmpty && self.members.isDisjoint(with: other.members)
  }

  var description: String {
    self.id.map { "cluster \($0)" } ?? "the cluster of \(self.members.sorted().joined(separator: ", "))"
  }
}

/// Remembers the first cluster that answers. Clients that share a pin talk to no other cluster from then on.
package final class ClusterPin: Sendable {
  /// Clients that are made within this scope share the pin, as those of one command must.
  @TaskLocal package static var current: ClusterPin?

  private let identity: Mutex<ClusterIdentity>

  package init(id: String? = nil) { self.identity = Mutex(ClusterIdentity(id: id)) }

  var id: String? { self.identity.withLock { $0.id } }

  /// - Throws: an error whose cause is ``UnexpectedCluster``.
  func admit(_ found: ClusterIdentity) throws(RPCError) {
    try self.identity.withLock { pinned throws(RPCError) in
      guard !pinned.contradicts(found) else {
        let message = "it belongs to \(found), not to \(pinned)"
        throw RPCError(code: .failedPrecondition, message: message, cause: UnexpectedCluster())
      }
      if !found.members.isEmpty { pinned = ClusterIdentity(id: pinned.id ?? found.id, members: found.members) }
    }
  }
}

/// An address leads to another cluster than the pinned one. The call was not executed.
struct UnexpectedCluster: Error {
  /// Returns the problem and its remedy if the client or the server has refused a call for this reason.
  static func explanation(of error: any Error) -> String? {
    guard let error = error as? RPCError,
      error.cause is UnexpectedCluster || ProgLogError.info(of: error)?.reason == Destination.unexpectedCluster
    else { return nil }
    return "\(error.message), which this client reached first: check where the address leads, or restart the client if "
      + "the cluster was restored or recovered"
  }
}

extension ProgLogError {
  package var isOfUnexpectedCluster: Bool {
    if case .server(let error) = self { error.reason == Destination.unexpectedCluster } else { false }
  }
}
