/// The features that a seed draws independently of each other, so that every pair of them meets in some run.
package enum SimulatedFeature: String, CaseIterable, Sendable {
  case holds, erasure, undelete, tiering, backups, mirrors, quotas, transactions, compaction, retention
  case acls = "ACLs"
  case classicGroups = "classic groups"
  case consumerGroups = "consumer groups"
  case greedyClients = "greedy clients"
  case fullDisks = "full disks"
  case stalledDisks = "stalled disks"
  case lastingFaults = "lasting faults"
  case replacedMembers = "replaced members"

  /// A run has had the feature only if it has reached this situation. That the seed has drawn it is not enough.
  package var evidence: String {
    switch self {
    case .holds: "hold committed"
    case .erasure: "erasure requested"
    case .undelete: "a deleted topic is restored"
    case .tiering: "files are stored during the faults"
    case .backups: "archive restored"
    case .mirrors: "a mirror copies records"
    case .quotas: "a producer is throttled"
    case .transactions: "a transaction commits"
    case .compaction: "a consumer passes compacted records"
    case .retention: "retention removes records"
    case .acls: "a user reads by an ACL"
    case .classicGroups: "a member of the classic protocol owns partitions"
    case .consumerGroups: "a member of the consumer protocol owns partitions"
    case .greedyClients: "a greedy client is answered"
    case .fullDisks: "fault: full disk"
    case .stalledDisks: "fault: stalled disk"
    case .lastingFaults: "clients go on during a lasting fault"
    case .replacedMembers: "member replaced"
    }
  }
}
