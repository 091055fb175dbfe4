package import ReplicatedState

/// Why a deleted topic does not come back.
package enum UndeleteRefusal: Sendable, CustomStringConvertible {
  /// It has been purged, or there never was one.
  case notDeleted(TopicName)
  /// With the ID of the deleted topic.
  case nameTaken(TopicName, TopicID)

  package var description: String {
    switch self {
    case .notDeleted(let name):
      "there is no such deleted topic \"\(name)\": its time is over, it was purged, or it was never deleted; "
        + "'logctl topics list --deleted' shows those that can be restored"
    case .nameTaken(let name, let id):
      // Without the ID, a second attempt would restore the topic that was just deleted.
      "another topic is named \"\(name)\": restore this one under another name with --as, or delete the other and then "
        + "restore this one with --id \(id)"
    }
  }
}
