import LogFormat
import FoundationEssentials
import SimulatorCore

@testable import NodeSimulation

/// One harm to one node of a scene, and the checks of what a start, `log verify` and `log repair` make of it.
struct Cell {
  /// A property that does not hold.
  struct Violation: Hashable, CustomStringConvertible {
    enum Property: String {
      case refusal = "a refusal changes no byte"
      case undoing = "undoing the harm brings everything back"
      case rightRecords = "no record is served wrong"
      case lastCopy = "no last copy is deleted"
      case verdict = "a tool succeeds only if a start serves everything"
      case systemError = "an error of the system is named, and is not taken for damage"
      case advice = "the advice ends with every sound record readable"
    }

    let property: Property
    let detail: String

    var description: String { "\(property.rawValue): \(detail)" }
  }

  /// Only the cells whose names contain this text are run, and they print all that happens.
  static let replayed = ProcessInfo.processInfo.environment["PROGLOG_DAMAGE_CELL"]
  static var isReplayed: Bool { replayed != nil }
  private static let mostSteps = 5

  let name: String
  /// The number of records that are written after the first start.
  var writes = 1
  private let scene: Scene
  private let harmed: Site
  private let isUnreadable: Bool
  private let undo: (inout DataDirectory) throws -> Void
  private let everything: [Site.Place: String]
  /// The records whose bytes some node still has.
  private let sound: [Site.Place: String]
  private var violations: [Violation] = []

  private var victim: Int { scene.members.victim }

  init(
    _ what: String, in scene: Scene, isUnreadable: Bool = false, harm: (inout DataDirectory) throws -> Void,
    undo: @escaping (inout DataDirectory) throws -> Void
  ) rethrows {
    name = "\(scene.members.rawValue), \(scene.contents.rawValue): \(what)"
    self.scene = scene
    self.isUnreadable = isUnreadable
    self.undo = undo
    var site = scene.site
    try harm(&site.directories[scene.members.victim])
    harmed = site
    everything = site.acknowledged.compactMapValues(\.first)
    guard scene.members == .oneVoter, scene.contents != .tiered else {
      sound = everything
      return
    }
    let present = Set(site.directories[0].files.values.flatMap(Self.values))
    sound = everything.filter { present.contains($0.value) }
  }

  /// Finds the values of records in a file, without the product's decoders.
  private static func values(in bytes: [UInt8]) -> [String] {
    var values: [String] = []
    var start = 0
    var position = 0
    while position < bytes.count {
      if bytes[position] == UInt8(ascii: "<") { start = position }
      if bytes[position] == UInt8(ascii: ">") { values.append(String(decoding: bytes[start...position], as: UTF8.self)) }
      position += 1
    }
    return values
  }

  /// Returns all violations.
  mutating func check() throws -> [Violation] {
    if Self.isReplayed { print("==== \(name)") }
    var verified = harmed
    let verify = ToolRun(["verify"], on: &verified.directories[victim])
    expectUnchanged(verified, since: harmed, by: "log verify")

    let start = start(harmed, wanted: everything, writes: writes, endsUnreadability: isUnreadable)
    let servesEverything = start.isWhole && !start.hasWaitedForHelp
    if verify.succeeded, !servesEverything { note(.verdict, "log verify, but \(describe(start))") }
    try checkLastCopies(after: start)

    var repaired = harmed
    let repair = runTool(["repair"], on: &repaired)
    let isChanged = !repaired.directories[victim].changes(since: harmed.directories[victim]).isEmpty
    if isUnreadable { return try checkUnreadable(start, verify, repair, repaired) }
    if !repair.succeeded {
      if isChanged { try checkUndoing(in: repaired, after: "log repair") }
      follow(repair.output, from: repaired, source: "log repair")
    } else if isChanged {
      let restart = self.start(repaired, wanted: everything)
      if !restart.isWhole { note(.verdict, "log repair, but \(describe(restart))") }
    } else if !servesEverything {
      note(.verdict, "log repair, but \(describe(start))")
    }
    if !start.isWhole { follow(start, source: "the start") }
    return violations
  }

  // MARK: The properties

  private mutating func note(_ property: Violation.Property, _ detail: String) {
    let violation = Violation(property: property, detail: detail)
    if !violations.contains(violation) { violations.append(violation) }
  }

  private func describe(_ start: Start, wanted: [Site.Place: String]? = nil) -> String {
    if let refusal = start.refusal { return refusal }
    let problems = start.messages.compactMap { $0.split(separator: "\n").first }
    return "\(start.unserved(of: wanted ?? everything)) are not served; \(problems)"
  }

  private mutating func expectUnchanged(_ after: Site, since before: Site, by actor: String) {
    let changes = after.directories[victim].changes(since: before.directories[victim])
    if !changes.isEmpty { note(.refusal, "\(actor) has changed \(changes)") }
  }

  /// Starts the cluster, and checks what must hold for every start.
  private mutating func start(
    _ site: Site, wanted: [Site.Place: String], writes: Int = 0, endsUnreadability: Bool = false
  ) -> Start {
    let permit = { [victim] (run: Run) in run.nodes[victim].disk.permitAll() }
    let start = Start(site, victim: victim, wanted: wanted, writes: writes, meanwhile: endsUnreadability ? permit : nil)
    if start.refusal != nil { expectUnchanged(start.site, since: site, by: "the start") }
    if !start.wrong.isEmpty { note(.rightRecords, "\(start.wrong.sorted()) are served wrong") }
    let reused = start.site.acknowledged.filter { $0.value.count > site.acknowledged[$0.key]?.count ?? 1 }
    if !reused.isEmpty { note(.rightRecords, "\(reused.keys.sorted()) are used again") }
    return start
  }

  /// Runs a tool. One that fails without saying that it has mended something has refused.
  private mutating func runTool(_ words: [String], on site: inout Site) -> ToolRun {
    let before = site
    let run = ToolRun(words, on: &site.directories[victim])
    if !run.succeeded, !run.output.contains("mended ") {
      expectUnchanged(site, since: before, by: "log \(words.joined(separator: " "))")
    }
    return run
  }

  /// The other members must keep what the victim lacks, and the victim what it cannot serve for now.
  private mutating func checkLastCopies(after start: Start) throws {
    guard !start.isWhole else { return }
    guard start.refusal == nil else {
      // Without a change, undoing the harm gives the scene itself.
      if violations.contains(where: { $0.property == .refusal }) { try checkUndoing(in: start.site, after: "a refusal") }
      return
    }
    if scene.members != .oneVoter {
      let gone = everything.filter { place, value in !start.stored.contains { $0[place] == value } }
      if !gone.isEmpty { note(.lastCopy, "no member has \(gone.keys.sorted())") }
    }
    try checkUndoing(in: start.site, after: "a start")
  }

  private mutating func checkUndoing(in site: Site, after step: String) throws {
    var site = site
    try undo(&site.directories[victim])
    // The new records may have been in the file that is put back.
    site.acknowledged.merge(scene.site.acknowledged) { _, first in first }
    let restart = start(site, wanted: everything)
    if !restart.isWhole { note(.undoing, "after \(step), \(describe(restart))") }
  }

  private mutating func checkUnreadable(
    _ start: Start, _ verify: ToolRun, _ repair: ToolRun, _ repaired: Site
  ) throws -> [Violation] {
    if start.refusal == nil, !start.isWhole { note(.undoing, "without a restart, \(describe(start))") }
    var discarded = repaired
    let discard = runTool(["repair", "--discard-from-damage"], on: &discarded)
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
      if hasFailed, !text.contains("Permission denied") { note(.systemError, "\(actor) does not name it") }
      for line in text.split(separator: "\n") where line.contains("DAMAGE") || line.contains(" damaged") {
        note(.systemError, "\(actor) says \(line)")
        break
      }
    }
    return violations
  }

  // MARK: Following advice

  private mutating func follow(_ start: Start, source: String) {
    follow(start.messages, from: start.site, source: source, last: start)
  }

  private mutating func follow(_ output: String, from site: Site, source: String) {
    follow(site.directories.indices.map { $0 == victim ? output : "" }, from: site, source: source, last: nil)
  }

  /// Takes the first step that the newest messages name, until a start serves every sound record.
  ///
  /// - Parameters:
  ///   - messages: by node.
  ///   - last: the start that has given the messages, if a start has.
  private mutating func follow(_ messages: [String], from site: Site, source: String, last: Start?) {
    var site = site
    var messages = messages
    var last = last
    var taken: [(node: Int, advice: Advice)] = []
    var printed: Set<String> = []
    var wanted: [Site.Place: String] { sound.filter { !printed.contains($0.value) } }
    for _ in 0..<Self.mostSteps {
      let steps = messages.enumerated().flatMap { node, text in
        Advice.steps(in: text, hasOtherMembers: site.directories.count > 1).map { (node: node, advice: $0) }
      }
      if let step = steps.first(where: { step in !taken.contains { $0 == step } }) {
        taken.append(step)
        last = nil
        switch step.advice {
        case .replace: site.directories[step.node] = DataDirectory()
        case .tool(let words):
          let run = step.node == victim ? runTool(words, on: &site) : ToolRun(words, on: &site.directories[step.node])
          printed.formUnion(Self.values(in: Array(run.output.utf8)))
          messages[step.node] = run.output
          if !run.succeeded { continue }
        }
      } else if last != nil {
        break
      }
      let start = start(site, wanted: wanted)
      last = start
      if start.isWhole { return }
      site = start.site
      messages = start.messages
    }
    // A node that has lost records for good may stay unready, if it serves all the others.
    if let last, last.refusal == nil, last.unserved(of: wanted).isEmpty { return }
    let end = last.map { describe($0, wanted: wanted) } ?? "\(messages)"
    note(.advice, "from \(source), after \(taken.map { "\($0.advice) at node \($0.node)" }): \(end)")
  }
}
