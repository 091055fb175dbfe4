/// Compares the leaders that Metadata shows to all clients.
final class LeaderChecker {
  private let reporter: CheckReporter
  private var leaders: [Int32: Int32] = [:]

  init(_ reporter: CheckReporter) { self.reporter = reporter }

  func shown(leader: Int32, epoch: Int32, to client: String) {
    guard epoch >= 0 else { return }
    guard leader >= 0 else {
      return reporter.fail("an epoch is shown with its leader", "\(client) is shown epoch \(epoch) without a leader")
    }
    let known = leaders.updateValue(leader, forKey: epoch) ?? leader
    reporter.require(
      known == leader, "an epoch has one leader", "\(client) is shown leader \(leader) for epoch \(epoch), not \(known)"
    )
  }
}
