import LogFormat
import SimulatorCore

@testable import NodeSimulation

/// One harm to one node of a scene, and the checks of what a start, `log verify` and `log repair` make of it.
struct Cell {
  let harm: Harm
  let scene: Scene
  /// The records whose bytes some node still has.
  let sound: [Site.Place: String]
  /// Each violation, with what was seen.
  private(set) var violations: [Violation: String] = [:]
  /// The places at which a repair has said that it cut the log.
  private(set) var cuts: Set<Site.Place> = []
  private let harmed: Site
  private let everything: [Site.Place: String]

  var victim: Int { scene.members.victim }

  init(_ harm: Harm, in scene: Scene) throws {
    self.harm = harm
    self.scene = scene
    var site = scene.site
    try harm.apply(to: &site.directories[scene.members.victim])
    harmed = site
    everything = site.acknowledged.compactMapValues(\.first)
    guard scene.members == .oneVoter, scene.contents != .tiered else {
      sound = everything
      return
    }
    let intact = site.directories[0].storedRecords.intersection(scene.site.directories[0].storedRecords)
    let values = Set(intact.map(\.value))
    sound = everything.filter { values.contains($0.value) }
  }

  mutating func check() throws {
    var verified = harmed
    let verify = ToolRun(["verify"], on: &verified.directories[victim])
    expectUnchanged(verified, since: harmed, by: "log verify")

    let start = start(harmed, wanted: everything, writes: harm.writes, endsUnreadability: harm.isUnreadable)
    let servesEverything = start.isWhole && !start.hasWaitedForHelp
    if verify.succeeded, !servesEverything { note(.verdict, "log verify", describe(start)) }
    try checkLastCopies(after: start)

    var repaired = harmed
    let repair = runTool(["repair"], at: victim, of: &repaired)
    let isChanged = !repaired.directories[victim].changes(since: harmed.directories[victim]).isEmpty
    if harm.isUnreadable { return try checkUnreadable(start, verify, repair, repaired) }
    if !repair.succeeded {
      if isChanged { try checkUndoing(in: repaired, after: "log repair") }
      let messages = repaired.directories.indices.map { $0 == victim ? repair.output : "" }
      follow(messages, from: repaired, source: "log repair")
    } else if isChanged {
      let restart = self.start(repaired, wanted: everything)
      if !restart.isWhole { note(.verdict, "log repair", describe(restart)) }
    } else if !servesEverything {
      note(.verdict, "log repair", describe(start))
    }
    if !start.isWhole { follow(start.messages, from: start.site, source: "the start") }
  }

  mutating func note(_ property: Violation.Property, _ subject: String, _ seen: String) {
    violations[Violation(property, subject)] = seen
  }

  func describe(_ start: Start, wanted: [Site.Place: String]? = nil) -> String {
    if let refusal = start.refusal { return refusal }
    let problems = start.messages.compactMap { $0.split(separator: "\n").first }
    return "\(start.unserved(of: wanted ?? everything)) are not served; \(problems)"
  }

  /// Starts the cluster, and checks what must hold for every start.
  mutating func start(
    _ site: Site, wanted: [Site.Place: String], writes: Int = 0, endsUnreadability: Bool = false
  ) -> Start {
    Rerun.show("$ logd")
    let permit = { [victim] (run: Run) in run.nodes[victim].disk.permitAll() }
    let start = Start(site, victim: victim, wanted: wanted, writes: writes, meanwhile: endsUnreadability ? permit : nil)
    if start.refusal != nil { expectUnchanged(start.site, since: site, by: "the start") }
    for place in start.wrong { note(.rightRecords, "\(place)", "a node has served another record") }
    for (place, values) in start.site.acknowledged where values.count > site.acknowledged[place]?.count ?? 1 {
      note(.newOffsets, "\(place)", "a new record has got it")
    }
    for file in start.site.directories[victim].files.keys where !Row.all.contains(where: { $0.matches(file) }) {
      note(.rows, file, "add one to Row.all")
    }
    return start
  }

  /// Runs a tool. One that fails without saying that it has mended something has refused.
  mutating func runTool(_ words: [String], at node: Int, of site: inout Site) -> ToolRun {
    let before = site
    let run = ToolRun(words, on: &site.directories[node])
    if words[0] != "repair" || !run.succeeded && !run.output.contains("mended ") {
      expectUnchanged(site, since: before, by: "log \(words.joined(separator: " "))")
    }
    if let match = run.output.firstMatch(of: /cut: the log ends at offset (\d+)/), let offset = UInt64(match.1) {
      cuts.insert(Site.Place(partition: .log, offset: Offset(offset)))
    }
    return run
  }

  private mutating func expectUnchanged(_ after: Site, since before: Site, by actor: String) {
    let changes = zip(after.directories, before.directories).flatMap { $0.changes(since: $1) }
    if !changes.isEmpty { note(.refusal, actor, "it has changed \(changes)") }
  }

  /// The other members must keep what the victim lacks, and the victim what it cannot serve for now.
  private mutating func checkLastCopies(after start: Start) throws {
    guard !start.isWhole else { return }
    if start.refusal == nil, scene.members != .oneVoter {
      for (place, value) in everything where !start.stored.contains(where: { $0[place] == value }) {
        note(.lastCopy, "\(place)", "no member has it")
      }
    }
    try checkUndoing(in: start.site, after: "a start")
  }

  private mutating func checkUndoing(in site: Site, after step: String) throws {
    var site = site
    try harm.undo(in: &site.directories[victim], of: scene)
    // The new records may have been in the file that is put back.
    site.acknowledged.merge(scene.site.acknowledged) { _, first in first }
    let restart = start(site, wanted: everything)
    if !restart.isWhole { note(.undoing, "after \(step)", describe(restart)) }
  }

  private mutating func checkUnreadable(_ start: Start, _ verify: ToolRun, _ repair: ToolRun, _ repaired: Site) throws {
    if start.refusal == nil, !start.isWhole { note(.undoing, "without a restart", describe(start)) }
    var discarded = repaired
    let discard = runTool(["repair", "--discard-from-damage"], at: victim, of: &discarded)
    if !discarded.directories[victim].changes(since: harmed.directories[victim]).isEmpty {
      try checkUndoing(in: discarded, after: "log repair --discard-from-damage")
    }
    let startText = ([start.messages[victim]] + start.log).joined(separator: "\n")
    let reports = [
      ("the start", startText, start.refusal != nil || start.hasWaitedForHelp),
      ("log verify", verify.output, !verify.succeeded), ("log repair", repair.output, !repair.succeeded),
      ("log repair --discard-from-damage", discard.output, !discard.succeeded),
    ]
    for (actor, text, hasFailed) in reports {
      if hasFailed, !text.contains("Permission denied") { note(.systemError, actor, "it does not name it") }
      if let line = text.split(separator: "\n").first(where: { $0.contains("DAMAGE") || $0.contains(" damaged") }) {
        note(.systemError, actor, "it says \(line)")
      }
    }
  }
}
