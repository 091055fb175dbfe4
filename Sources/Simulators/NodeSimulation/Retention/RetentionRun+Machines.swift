import MergeSimulator
import NIOCore
import ReplicaInterface
import Replication
import SimulatorCore

/// The things that happen to machines: time passes, they stop and sleep, their clocks are set, and their storage fails.
extension RetentionRun {
  /// Members compare their clocks every 10 seconds.
  private static let clockComparison = Duration.seconds(11)
  /// A disk has 8 MiB. With these, space is low, producers are refused, or workers are too.
  private static let foreignKibibytes = [5400, 6200, 7000]

  func wait(_ duration: Duration) throws {
    note("\(duration.text) pass")
    // A leader ends a segment when its oldest record expires, and counts the age of all its records from its last
    // entry. A skip over that moment would keep them for hours longer than a cluster does that really runs.
    var skipped = Duration.zero
    for expiry in model.timesUntilExpiry where expiry < duration {
      try site.skip(expiry - skipped)
      try site.run(for: Self.settlingTime)
      skipped = expiry
    }
    try site.skip(duration - skipped)
    try settle()
    try awaitDeletions()
    model.noteSettled()
    try auditErasureAlert()
  }

  private func auditErasureAlert() throws {
    try model.observe(erasureProblem: cluster.leader?.nodeStatus?.retention.erasureProblem)
  }

  /// Stops all members, and starts them with clocks that are off by `clockError`.
  func stop(for duration: Duration, clockError: Duration, meanwhile: () -> Void = {}) throws {
    note("the cluster stops for \(duration.text), and starts with clocks that are off by \(clockError.text)")
    try site.end(cluster.nodes, by: anyExit())
    catchUp()
    model.review()
    site.scheduler.skip(TimeAmount(duration))
    model.time.stop(for: duration, error: clockError)
    applyClocks()
    meanwhile()
    try site.startAll()
    try settle()
  }

  func changeNodeSettings() throws {
    try stop(for: .zero, clockError: model.time.clockError) {
      model.rules = site.drawRules(&dice)
      note("the settings are now \(model.rules)")
    }
  }

  func restart(_ node: Node) throws {
    note("\(node.name) restarts")
    try site.end([node], by: anyExit())
    try site.startAll()
  }

  func replaceMember() throws {
    guard cluster.nodes.count > 1, !model.isStoreFailing, !model.areDisksShort else { return }
    let node = pick(cluster.nodes)
    try site.awaitMembers()
    note("\(node.name) is replaced")
    site.members.replaceVolume(of: node)
    try site.startAll()
    model.time.noteLeader(withClockError: oddClockError)
    if oddClockError != .zero { try applyToRunningClocks() }
  }

  func transferLeadership() throws {
    guard cluster.nodes.count > 1 else { return }
    note("admin transfers the leadership")
    let server = try site.leader()
    _ = try site.ask(server) { server.replica.transferLeadership(to: nil, completion: $0) }
  }

  private func anyExit() -> Cluster.Exit { pick([.graceful, .kill, .powerLoss]) }

  // MARK: Clocks

  func stepClocks() throws { try setClocks(error: otherError(than: model.time.clockError)) }

  func setClocks(error: Duration) throws {
    model.time.setClocks(error: error)
    note("the running clocks are set, and are off by \(model.time.clockError.text)")
    try applyToRunningClocks()
  }

  func setOneClock(error: Duration) throws {
    guard cluster.nodes.count > 1, error != oddClockError, let node = cluster.nodes.last else { return }
    note("the clock of \(node.name) differs from the others by \(error.text)")
    oddClockError = error
    if pick([true, false]) { try site.end([node], by: anyExit()) }
    applyClocks()
    try site.startAll()
    try applyToRunningClocks()
  }

  /// The monotonic clocks stand still, as on a laptop with its lid closed.
  func sleep(for duration: Duration) throws {
    note("the machines sleep for \(duration.text)")
    slept += duration
    model.time.sleep(for: duration)
    try applyToRunningClocks()
  }

  private func applyToRunningClocks() throws {
    applyClocks()
    try site.skip(Self.clockComparison)
    try settle()
    try auditErasureAlert()
  }

  private func applyClocks() {
    for node in cluster.nodes {
      node.clockError = TimeAmount(
        slept + model.time.clockError + (node === cluster.nodes.last ? oddClockError : .zero))
      node.server?.process.wallClockOffset = node.clockError
    }
  }

  // MARK: Storage

  /// Another process takes most of each disk, or gives it back.
  func fillDisks() throws {
    let fills = !model.areDisksShort
    site.services.foreignBytes = fills ? pick(Self.foreignKibibytes) << 10 : 0
    note("another process has \(site.services.foreignBytes) bytes of each disk")
    model.areDisksShort = true
    // The leader asks for free space at most once a second, so its next look for work may come too early.
    if !fills { try site.run(for: Self.settlingTime) }
    try settle()
    model.areDisksShort = fills
  }

  /// The store begins to fail all calls or some of them, or works again.
  func failStore(completely: Bool = false) throws {
    guard let store = site.services.store else { return }
    model.isStoreFailing.toggle()
    note(model.isStoreFailing ? "the store fails" : "the store works again")
    store.isReliable = !model.isStoreFailing
    store.isDown = model.isStoreFailing && (completely || pick([true, false]))
    try settle()
  }
}
