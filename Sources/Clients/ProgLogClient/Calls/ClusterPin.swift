import GRPCCore
import GRPCProtobuf
import ProgLogAPI
import Synchronization

/// Remembers the first cluster that answers. Clients that share a pin talk to no other cluster from then on.
package final class ClusterPin: Sendable {
  /// Clients that are made within this scope share the pin, as those of one command must.
  @TaskLocal package static var current: ClusterPin?

  private let pinned: Mutex<String?>

  package init(id: String? = nil) { self.pinned = Mutex(id) }

  var id: String? { self.pinned.withLock { $0 } }

  /// - Parameters:
  ///   - found: the ID of a node's cluster; `nil` if the node names none.
  ///   - hasMembers: whether the node knows the members. Only such a node sets the pin.
  /// - Throws: an error whose cause is ``UnexpectedCluster``.
  func admit(_ found: String?, hasMembers: Bool) throws(RPCError) {
    guard let found else { return }
    try self.pinned.withLock { pinned throws(RPCError) in
      if let id = pinned, id != found {
        let message = "it belongs to cluster \(found), not to cluster \(id)"
        throw RPCError(code: .failedPrecondition, message: message, cause: UnexpectedCluster())
      }
      if hasMembers { pinned = found }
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
