import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

@testable import NodeSimulation

/// The result of starting all nodes of a site, and giving them time to mend what they can.
struct Start {
  /// An election, a fetch and a retry fit into this time.
  private static let patience = TimeAmount.milliseconds(1500)
  /// These get past a node's long waits: a minute for absent members or files, and an hour for the first scrub.
  private static let skips = [TimeAmount.seconds(90), .minutes(70)]

  /// The site when the nodes have stopped again.
  private(set) var site: Site
  /// The line with which the victim has refused to start. The other nodes are not started then.
  private(set) var refusal: String?
  /// Each node's problem in `logctl cluster status`, followed by the lines of its log that say what to do.
  private(set) var messages: [String] = []
  /// The victim's log, and the errors that its consumers have got.
  private(set) var log: [String] = []
  /// The records that each node serves, and those that it has.
  private(set) var served: [[Site.Place: String]] = []
  private(set) var stored: [[Site.Place: String]] = []
  /// The places at which a node has served another record than was acknowledged.
  private(set) var wrong: Set<Site.Place> = []
  /// Whether every node is ready, and serves all that was wanted.
  private(set) var isWhole = false
  /// Whether the nodes were not whole before `meanwhile` ran.
  private(set) var hasWaitedForHelp = false

  /// - Parameters:
  ///   - wanted: the nodes have time until they all serve these records.
  ///   - writes: the number of new records, which are written by a sole voter before any other node is up.
  ///   - meanwhile: runs once if the nodes are not whole after their time, and then they get more.
  init(
    _ site: Site, victim: Int, wanted: [Site.Place: String], writes: Int = 0, meanwhile: ((Run) -> Void)? = nil
  ) {
    let run = Run(site)
    self.site = site
    defer { self.site = run.snapshot }
    run.cluster.start(run.nodes[victim])
    refusal = run.refusal(of: run.nodes[victim])
    if let refusal {
      messages = run.nodes.map { $0.host == victim ? refusal : "" }
      return
    }
    if victim >= site.voters || site.voters > 1 { run.startAll() }
    if writes > 0, run.wait(upTo: Self.patience, until: { run.leader != nil }) {
      for _ in 0..<writes { run.write(to: .log, bytes: 10) }
    }
    run.startAll()
    settle(run, wanted: wanted, skips: Self.skips)
    log = run.lines(of: run.nodes[victim]) + run.errors
    messages = run.nodes.map { node in
      let remedies = run.lines(of: node).filter { $0.contains("what_to_do=") || $0.contains("logctl") }
      return ([run.refusal(of: node), node.nodeStatus?.problem].compactMap(\.self) + remedies).joined(separator: "\n")
    }
    if !isWhole, let meanwhile {
      hasWaitedForHelp = true
      meanwhile(run)
      settle(run, wanted: wanted, skips: Self.skips)
    }
    stored = run.nodes.map(run.stored)
  }

  private mutating func settle(_ run: Run, wanted: [Site.Place: String], skips: [TimeAmount]) {
    for skip in [.zero] + skips {
      run.scheduler.skip(skip)
      guard run.wait(upTo: Self.patience, until: { look(at: run, wanted: wanted) }) else { continue }
      // The leader's next plan must not delete anything.
      run.run(for: Run.retentionInterval + .milliseconds(200))
      if look(at: run, wanted: wanted) { return }
    }
  }

  /// Reads from every node, and returns whether the cluster is whole.
  private mutating func look(at run: Run, wanted: [Site.Place: String]) -> Bool {
    let hasMembers = run.admitMembers()
    let acknowledged = run.acknowledged
    served = run.nodes.map(run.served)
    for (node, records) in zip(run.nodes, served) {
      for (place, value) in records {
        // A node that is not ready may still have the first record of an offset that was used again.
        let right = run.isReady(node) ? acknowledged[place]?.suffix(1) : acknowledged[place]?[...]
        if right?.contains(value) != true { wrong.insert(place) }
      }
    }
    isWhole =
      hasMembers && run.nodes.allSatisfy(run.isReady) && unserved(of: wanted).isEmpty
      && (served.contains { $0.count < acknowledged.count } || run.nodes.allSatisfy(run.findsByTime))
    return isWhole
  }

  /// Returns the places of the records that some node does not serve.
  func unserved(of wanted: [Site.Place: String]) -> [Site.Place] {
    wanted.filter { place, value in served.isEmpty || served.contains { $0[place] != value } }.keys.sorted()
  }
}
