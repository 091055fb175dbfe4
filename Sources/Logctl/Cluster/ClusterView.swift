import LogFormat
import ProgLogClient

/// A cluster as the nodes that answered tell it: its members, how far each is, and what is wrong.
struct ClusterView {
  struct Row: Equatable {
    var name: String
    var incarnation: String
    /// `nil`: no member.
    var role: ClusterMember.Role?
    /// `nil`: it did not answer.
    var state: NodeReport.State?
    var term: UInt64?
    var commitIndex: UInt64?
    var lastIndex: UInt64?
    var lastTerm: UInt64?
    /// Entries of the leader's log that it lacks, as the leader knows.
    var lag: UInt64?
    var address: String
    var isLeader: Bool
    /// The follower that feeds it.
    var source: String?
  }

  private static let openWarning = "open: anybody who reaches the cluster may read, change and delete everything"

  /// `nil`: none of those that answered is in a cluster.
  let clusterID: String?
  /// Who leads, as far as anybody knows.
  let leader: String?
  let term: UInt64
  /// The cluster version; 1 for a cluster that has only the log.
  let version: UInt32
  /// The members in the order of their names, then other nodes that answered.
  let rows: [Row]
  /// `nil`: retention and merges are not on hold.
  let hold: RetentionReport.Hold?
  /// Each in a sentence.
  let problems: [String]
  /// Risks that need no action if they are expected, each in a sentence.
  let warnings: [String]
  /// It has a leader, and that has a quorum.
  let isWorking: Bool

  /// - Parameter answers: at least one is a report.
  init(_ answers: [NodeAnswer]) {
    let reports = answers.compactMap(\.known)
    let best = Self.best(of: reports)
    let quorum = QuorumView(best, reports: reports)
    self.clusterID = best?.clusterID
    self.leader = best?.leaderName
    self.term = best?.term ?? 0
    self.version = best?.clusterVersion ?? 1
    self.isWorking = quorum.isWorking
    let strangers = Self.strangers(reports, best: best)
    self.rows =
      (best?.members ?? []).map { Self.row($0, best: best, reports: reports) } + strangers.map(Self.row(stranger:))
    let risks =
      reports.contains { $0.tls == nil }
      ? [Self.openWarning] : ListenerReports(members: best?.members ?? [], reports: reports).warnings
    self.warnings = [best?.retention?.waitingDowntime].compactMap(\.self) + risks
    self.hold = best?.retention?.holdInForce
    let problems = ClusterProblems(best: best, reports: reports).list { Self.absence(of: $0, answers) }
    let ofStrangers = strangers.map { Self.problem(ofStranger: $0, best: best) }
    self.problems =
      quorum.problems + Self.versionProblems(of: best, reports: reports) + problems.map(\.sentence) + ofStrangers
  }

  private static func versionProblems(of best: NodeReport?, reports: [NodeReport]) -> [String] {
    let oldest = ClusterVersion.oldestServed.rawValue
    // A node that does not know what is committed reports version 1.
    guard let best, best.state == .leader, best.clusterVersion < oldest else { return [] }
    let older = best.members.map(\.identity).filter { member in
      reports.contains { $0.identity == member && $0.supportedVersion < oldest }
    }
    let step =
      older.isEmpty
      ? "run 'logctl cluster upgrade'" : "install the new release on \(older.map(\.name).joined(separator: ", "))"
    return [
      "the cluster has version \(best.clusterVersion), and this release serves clients only from version \(oldest) on: "
        + step
    ]
  }

  /// Whom to believe on the whole cluster: the leader of the highest term, else whoever has seen the newest.
  private static func best(of reports: [NodeReport]) -> NodeReport? {
    reports.filter { !$0.members.isEmpty }.max { left, right in
      (left.state == .leader ? 1 : 0, left.term, left.configurationIndex, left.commitIndex)
        < (right.state == .leader ? 1 : 0, right.term, right.configurationIndex, right.commitIndex)
    }
  }

  /// Nodes that answered and are no members, each once.
  private static func strangers(_ reports: [NodeReport], best: NodeReport?) -> [NodeReport] {
    var seen = Set(best?.members.map(\.identity) ?? [])
    return reports.filter { seen.insert($0.identity).inserted }
  }

  private static func lag(of member: ClusterMember, own: NodeReport?, best: NodeReport?) -> UInt64? {
    guard let progress = member.progress else { return best?.state == .leader && member.isLeader ? 0 : nil }
    // A leader counts its whole log until the member has acknowledged an entry. Committed entries are the same everywhere.
    guard progress.matchIndex == 0, let own else { return progress.lag }
    return progress.lag - min(progress.lag, own.commitIndex, own.lastIndex)
  }

  private static func row(_ member: ClusterMember, best: NodeReport?, reports: [NodeReport]) -> Row {
    let own = reports.first { $0.identity == member.identity }
    return Row(
      name: member.identity.name, incarnation: member.identity.incarnation, role: member.role, state: own?.state,
      term: own?.term, commitIndex: own?.commitIndex, lastIndex: own?.lastIndex,
      lastTerm: own?.lastTerm, lag: self.lag(of: member, own: own, best: best),
      address: member.address,
      isLeader: member.isLeader, source: member.progress?.source)
  }

  private static func row(stranger: NodeReport) -> Row {
    Row(
      name: stranger.identity.name, incarnation: stranger.identity.incarnation, role: nil, state: stranger.state,
      term: stranger.term, commitIndex: stranger.commitIndex, lastIndex: stranger.lastIndex,
      lastTerm: stranger.lastTerm, lag: nil, address: stranger.address, isLeader: false)
  }

  /// Says that a member does not answer here, or that another node does in its place.
  private static func absence(of member: ClusterMember, _ answers: [NodeAnswer]) -> String? {
    let name = member.identity.name
    guard let answer = answers.first(where: { $0.address.description == member.address })
    else { return nil }
    switch answer.report {
    case .failure(let error):
      let heard = member.progress?.isActive == true ? ", though it answers the leader" : ""
      return "\(name) does not answer here\(heard): \(Failure.text(error))"
    case .success(let other) where other.identity.name == name:
      return
        "\(name) at \(member.address) has another data directory than the member had: it joins anew when it "
        + "has --start-join-addrs and the leader's release; else remove \(name) and add it again"
    case .success(let other):
      return "at \(member.address), where \(name) is to be, is \(other.identity.name)"
    }
  }

  private static func problem(ofStranger node: NodeReport, best: NodeReport?) -> String {
    let name = "\(node.identity.name) at \(node.address)"
    guard let id = node.clusterID else {
      return best == nil
        ? "\(name) is in no cluster: begin one by 'logctl cluster bootstrap --addr \(node.address)', or add it to one"
        : "\(name) is in no cluster: add it by 'logctl cluster add \(node.address)'"
    }
    if let other = best?.clusterID, other != id { return "\(name) is in another cluster, \(id)" }
    return "\(name) is no member: it was removed, or has another data directory than the member had"
  }
}

extension ClusterView {
  /// A table, the leader marked by a star, and what is wrong below it.
  var text: String {
    let header = [" ", "NAME", "ROLE", "STATE", "TERM", "COMMIT", "LAST", "LAG", "ADDRESS"]
    let facts = [self.shownVersion.map { "version \($0)" }, self.hold?.sentence].compactMap(\.self)
    let notes = (facts + self.warnings).map { "\($0)\n" }
    let table = TextTable.text([header] + self.rows.map(\.cells)) + (notes.isEmpty ? "" : "\n" + notes.joined())
    guard !self.problems.isEmpty else { return table }
    return table + "\n" + self.problems.map { "! \($0)\n" }.joined()
  }

  /// Nobody needs to know of versions before there is a second one.
  private var shownVersion: UInt32? { self.version > 1 ? self.version : nil }

  var json: JSONCluster {
    JSONCluster(
      clusterID: self.clusterID, clusterVersion: self.shownVersion, leader: self.leader, term: self.term,
      working: self.isWorking, hold: self.hold.map(JSONHold.init),
      members: self.rows.map(JSONMember.init), problems: self.problems,
      warnings: self.warnings.isEmpty ? nil : self.warnings)
  }
}

extension ClusterView.Row {
  fileprivate var cells: [String] {
    [
      self.isLeader ? "*" : "", self.name, self.role?.rawValue ?? "none", self.state?.rawValue ?? "no answer",
      Self.cell(self.term), Self.cell(self.commitIndex), Self.cell(self.lastIndex), Self.cell(self.lag), self.address,
    ]
  }

  private static func cell(_ number: UInt64?) -> String { number.map { "\($0)" } ?? "-" }
}

struct JSONCluster: Encodable, Sendable {
  let clusterID: String?
  let clusterVersion: UInt32?
  let leader: String?
  let term: UInt64
  let working: Bool
  let hold: JSONHold?
  let members: [JSONMember]
  let problems: [String]
  let warnings: [String]?

  private enum CodingKeys: String, CodingKey {
    case clusterID = "cluster_id"
    case clusterVersion = "cluster_version"
    case leader
    case term
    case working
    case hold
    case members
    case problems
    case warnings
  }
}

struct JSONMember: Encodable, Sendable {
  let name: String
  let incarnation: String
  let role: String?
  let state: String?
  let term: UInt64?
  let commitIndex: UInt64?
  let lastIndex: UInt64?
  let lastTerm: UInt64?
  let lag: UInt64?
  let address: String
  let leader: Bool
  let source: String?

  private enum CodingKeys: String, CodingKey {
    case name
    case incarnation
    case role
    case state
    case term
    case commitIndex = "commit_index"
    case lastIndex = "last_index"
    case lastTerm = "last_term"
    case lag
    case address
    case leader
    case source
  }

  init(_ row: ClusterView.Row) {
    self.name = row.name
    self.incarnation = row.incarnation
    self.role = row.role?.rawValue
    self.state = row.state?.rawValue
    self.term = row.term
    self.commitIndex = row.commitIndex
    self.lastIndex = row.lastIndex
    self.lastTerm = row.lastTerm
    self.lag = row.lag
    self.address = row.address
    self.leader = row.isLeader
    self.source = row.source
  }
}
