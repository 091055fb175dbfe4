import Foundation
import LogFormat
import Raft

@testable import NodeSimulation

/// An administrator who does what the messages say, and nothing else.
extension Cell {
  private struct Step: Hashable, CustomStringConvertible {
    let node: Int
    let advice: Advice

    var description: String { "\(advice) at node \(node)" }
  }

  /// A line of `logctl log dump --salvage`.
  private struct SalvagedRecord: Decodable {
    let topic: String?
    let offset: UInt64?
    let value: String
  }

  /// Takes the steps that the newest messages name, each once, and starts the cluster whenever none is left. In the end
  /// the cluster must take a record, and serve every sound one that the administrator was not told to save.
  ///
  /// - Parameter messages: by node.
  mutating func follow(_ messages: [String], from site: Site, source: String) {
    var site = site
    var wanted = sound
    var taken: [Step] = []
    var pending = Self.steps(in: messages, of: site)
    func untaken() -> Step? { pending.first { !taken.contains($0) } }
    while true {
      if let step = untaken(), step.advice != .start {
        taken.append(step)
        Rerun.show("# \(step)")
        do {
          pending = try take(step, in: &site, wanted: &wanted, otherwise: pending)
        } catch {
          return note(.advice, "from \(source)", "after \(taken): \(error)")
        }
        continue
      }
      if let step = untaken() { taken.append(step) } else { pending = [] }
      let start = start(site, wanted: wanted)
      site = start.site
      if start.isWhole { break }
      pending = Self.steps(in: start.messages, of: site) + pending
      guard untaken() != nil else {
        return note(.advice, "from \(source)", "after \(taken): \(describe(start, wanted: wanted))")
      }
    }
    let last = start(site, wanted: wanted, writes: 1)
    if !last.isWhole || last.site.recordCount == site.recordCount {
      note(.advice, "from \(source)", "after \(taken) and a write: \(describe(last, wanted: wanted))")
    }
  }

  private static func steps(in messages: [String], of site: Site) -> [Step] {
    messages.enumerated().flatMap { node, text in
      Advice.steps(in: text, of: node, in: site).map { Step(node: node, advice: $0) }
    }
  }

  /// Returns the steps that remain. One that succeeds makes its alternatives needless.
  private mutating func take(
    _ step: Step, in site: inout Site, wanted: inout [Site.Place: String], otherwise pending: [Step]
  ) throws -> [Step] {
    switch step.advice {
    case .start: return pending
    case .replace: site.directories[step.node] = DataDirectory()
    case .removeAndReplace:
      try site.administer { try $0.change(.remove(NodeID($0.nodes[step.node].name))) }
      site.directories[step.node] = DataDirectory()
    case .moveAway(let file):
      try site.directories[step.node].set(file, to: nil)
      return try take(Step(node: step.node, advice: .discard), in: &site, wanted: &wanted, otherwise: [])
    case .promote(let member):
      try site.administer { try $0.change(.promote(NodeID(member))) }
      site.voters = site.directories.count
    case .recoverAtReader:
      site.directories[step.node] = DataDirectory()
      try site.administer { try $0.recover(at: Scene.Members.readerBesideVoter.victim) }
      site.voters = site.directories.count
    case .acceptLoss:
      var copied: [Site.Place: String] = [:]
      try site.administer { copied = try $0.acceptLoss() }
      wanted = wanted.filter { copied[$0.key] != $0.value }
    case .tool(let words):
      let run = runTool(words, at: step.node, of: &site)
      if step.advice == .salvage {
        let saved = try savedValues(in: run.output, of: site)
        wanted = wanted.filter { !saved.contains($0.value) }
        return pending
      }
      guard run.succeeded else {
        let named = Advice.steps(in: run.output, of: step.node, in: site).map { Step(node: step.node, advice: $0) }
        return named + pending
      }
      guard run.output.contains("Replace the other members") else { break }
      return site.directories.indices.filter { $0 != step.node }.map { Step(node: $0, advice: .replace) }
    }
    return []
  }

  /// A topic or an offset may be left out of a line, but must not be wrong.
  private mutating func savedValues(in output: String, of site: Site) throws -> Set<String> {
    let records = try output.split(separator: "\n").filter { $0.hasPrefix("{") }.map {
      try JSONDecoder().decode(SalvagedRecord.self, from: Data($0.utf8))
    }
    for record in records {
      guard let place = site.acknowledged.first(where: { $0.value.contains(record.value) })?.key else { continue }
      let topic = place.partition == .log ? "log" : Scene.keptTopic
      if record.offset ?? place.offset.rawValue != place.offset.rawValue || record.topic ?? topic != topic {
        note(.rightRecords, "\(place)", "the dump has it elsewhere")
      }
    }
    return Set(records.map(\.value))
  }
}
