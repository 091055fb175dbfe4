import KafkaClient
import ReplicatedState

/// The source's share groups, if the target's version has no queues.
package struct UncopiedShareGroups: Sendable {
  private static let cause = "this cluster has no queues before version 4"
  private static let remedy = "upgrade the servers and run 'logctl cluster upgrade'"

  private let groups: [KafkaGroup]

  init(_ listed: [KafkaGroup], _ view: MirrorView) {
    groups = view.queueStarts == nil ? listed.filter(\.isShareGroup) : []
  }

  /// A sentence for each group that has members. These keep the topics from moving.
  var problems: [String] {
    groups.filter(\.hasMembers).map {
      "group \($0.id) is a share group with members, and \(Self.cause): \(Self.remedy), stop the group, or leave it out with "
        + "--groups if it reads other topics"
    }
  }

  /// One sentence about all of them; it is empty if there are none.
  package var notes: [String] {
    groups.isEmpty
      ? [] : ["share groups are not copied (\(groups.map(\.id).abridged)), because \(Self.cause): \(Self.remedy)"]
  }
}
