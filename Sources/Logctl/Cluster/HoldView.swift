import Archive
import LogFormat
import ProgLogClient
import ReplicatedState

/// The hold of a cluster, and what is wrong with it or with erasure.
struct HoldView {
  /// `nil`: none is in force.
  let hold: RetentionReport.Hold?
  let problems: [String]

  /// - Parameter best: of the node that knows the most of the cluster.
  init(best: NodeReport?, reports: [NodeReport], now: Timestamp = .now) {
    let members = (best?.members ?? []).compactMap { member in reports.first { $0.identity == member.identity } }
    // A leader of a release without holds does not know that the others have one.
    let retention = best?.retention ?? members.compactMap(\.retention).first(where: \.isHeld)
    self.hold = retention?.holdInForce
    var problems = members.filter { retention?.isHeld == true && $0.retention == nil }.map {
      "\($0.identity.name) runs a release that ignores the hold \($0.state == .leader ? "and leads" : "if it leads"): upgrade it"
    }
    if let ended = retention?.hold, ended.state == .outOfSpace, now < ended.end {
      problems.append("the hold until \(ended.end.rfc3339) ended early, because the disks needed the space")
    }
    if let problem = best?.retention?.erasureProblem { problems.append("erasure is overdue: \(problem)") }
    self.problems = problems
  }
}

extension RetentionReport.Hold {
  var end: Timestamp { RetentionHold(.requested, until: self.until).end }

  var sentence: String {
    "retention and merges are on hold until \(self.end.rfc3339)\(self.state == .restored ? ", after a restore" : ""); "
      + "'logctl cluster resume' ends the hold"
  }
}

struct JSONHold: Encodable, Sendable {
  let until: String
  let reason: String

  init(_ hold: RetentionReport.Hold) { (self.until, self.reason) = (hold.end.rfc3339, hold.state.rawValue) }
}
