package import ConfigFiles
import ReplicaInterface

/// The addresses that callers are told, from a file that may change while the node runs.
///
/// Before there was a good file, everybody is told what members say themselves: a node that others need does not stay away for the sake of
/// addresses.
package final class ClientAddresses: Sendable {
  package let file: EditedFile<ClientAddressBook>
  private let ownHost: String

  /// - Parameters:
  ///   - path: nil: callers are told what members say themselves.
  ///   - ownHost: of this node, as it says itself.
  package init(path: String?, ownHost: String) {
    file = EditedFile(
      path: path, maximumBytes: ClientAddressBook.maximumFileBytes, otherwise: ClientAddressBook()
    ) { bytes throws(EditedFileError) in try ClientAddressBook(bytes: bytes) }
    self.ownHost = ownHost
  }

  /// As ``EditedFile/reload(isAsked:)``.
  package func reload(isAsked: Bool = false) -> EditedFile<ClientAddressBook>.Outcome { file.reload(isAsked: isAsked) }

  /// Returns the address of a member to give to a caller. It can be called from any thread.
  ///
  /// - Parameters:
  ///   - registered: as the member says itself.
  ///   - authority: by which the caller reached this node.
  func address(of member: String, registered: String, for authority: String?) -> String {
    file.contents.address(of: member, registered: registered, for: authority, ownHost: ownHost)
  }

  func hint(_ leader: LeaderHint, for authority: String?) -> LeaderHint {
    LeaderHint(
      id: leader.id, address: leader.address.map { address(of: leader.id, registered: $0, for: authority) })
  }
}

extension ProduceError {
  /// The same, with the leader's address as the caller can use it.
  func addressed(by addresses: ClientAddresses, for authority: String?) -> ProduceError {
    switch self {
    case .notLeader(let leader?): .notLeader(addresses.hint(leader, for: authority))
    case .transferring(let leader): .transferring(to: addresses.hint(leader, for: authority))
    default: self
    }
  }
}
