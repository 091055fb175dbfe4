package import CommitLog

/// Why a deleted topic does not come back.
package enum UndeleteRefusal: Sendable, CustomStringConvertible {
  /// It has been purged, or there never was one.
  case notDeleted(TopicName)
  case nameTaken(TopicName)

  package var description: String {
    switch self {
    case .notDeleted(let name):
      "there is no such deleted topic \"\(name)\": its time is over, it was purged, or it was never deleted; "
        + "'logctl topics list --deleted' shows those that can be restored"
    case .nameTaken(let name):
      "another topic is named \"\(name)\": delete it, or restore this one under another name with --as"
    }
  }
}
