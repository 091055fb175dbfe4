import Broker
import Raft
import ReplicaInterface

/// Finds members whose settings differ from this node's by what they say in gossip: a few bytes each.
struct SettingsComparison {
  struct Difference: Equatable {
    var member: NodeID
    var settings: [String]
  }

  private static let key = "set"

  /// The differences last reported for each member, so that they are reported only once.
  private var told: [NodeID: [String]] = [:]

  static func tag(_ settings: SharedSettings) -> [String: String] { [key: settings.digest] }

  /// - Parameters:
  ///   - seen: the tags of the nodes that are alive. One of a version that says nothing of its settings is passed over.
  ///   - status: of this node, whose configuration says who matters.
  /// - Returns: what is new.
  mutating func newDifferences(in seen: [[String: String]], _ status: NodeStatus) -> [Difference] {
    guard let configuration = status.configuration else { return [] }
    var unreported: [Difference] = []
    for tags in seen {
      guard let digest = tags[Self.key], let request = MemberTags(tags)?.request, request.peer != status.peer,
        configuration[request.peer] != nil
      else { continue }
      let member = request.peer.id
      let differences = status.settings.differences(from: digest)
      guard differences != told[member] ?? [] else { continue }
      told[member] = differences
      if !differences.isEmpty { unreported.append(Difference(member: member, settings: differences)) }
    }
    return unreported
  }
}
