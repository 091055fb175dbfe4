import KafkaClient
import LogFormat
import ReplicaInterface
import ReplicatedState
import TestSupport

@testable import Mirror

/// Two copiers that are killed now and then, between a source that compacts, cuts, aborts and trims, and a leader that loses entries.
struct MirrorSimulation {
  struct Violation: Error, CustomStringConvertible {
    var description: String
  }

  /// A lane, and what it has read ahead.
  private struct Worker {
    var lane: Lane
    var link: MirrorLink
    var pending: [[PartitionCopy]] = []
  }

  private let world: World
  private var copiers: [[Worker]] = [[], []]
  /// The cases that the run has met, so that a test can tell that the source is hard enough.
  private(set) var seen: Set<String> = []

  init(seed: UInt64, planting fault: PlantedMirrorFault? = nil) { world = World(seed: seed, planting: fault) }

  mutating func run() async throws {
    let troubles = await world.begin()
    for _ in 0..<250 {
      do { try await step(troubles) } catch  where error.mayPass {}
      try await world.checkSafety()
    }
    await world.calmDown()
    try await catchUp()
    seen = try await world.checkEqual(try await world.link().status(), troubles)
    try await promote(expectsHalt: seen.contains { $0.hasPrefix("halt") })
  }

  private mutating func step(_ troubles: World.Troubles) async throws {
    let copier = await world.roll(0...1)
    switch await world.roll(0...19) {
    case 0...8: await world.change(troubles)
    case 9: try await restart(copier)
    case 10: try await world.link().copyOffsets()
    default:
      guard !copiers[copier].isEmpty else { return try await restart(copier) }
      let index = await world.roll(0...copiers[copier].count - 1)
      let reads = await world.roll(0...1) == 0
      try await Self.work(&copiers[copier][index], reads: reads)
    }
  }

  private mutating func restart(_ copier: Int) async throws {
    let link = world.link()
    copiers[copier] = []
    copiers[copier] = try await TopicSync(link).layout().lanes(link).map { Worker(lane: $0, link: link) }
  }

  /// - Returns: whether there was anything to do.
  @discardableResult
  private static func work(_ worker: inout Worker, reads: Bool) async throws -> Bool {
    do {
      if worker.pending.isEmpty || reads && worker.pending.count < 2 {
        let copies = try await worker.lane.read()
        if !copies.isEmpty { worker.pending.append(copies) }
        return !copies.isEmpty
      }
      try await Lane.write(worker.pending.removeFirst(), worker.link)
    } catch {
      worker.pending = []
      try worker.lane.recover(from: error)
    }
    return true
  }

  private mutating func catchUp() async throws {
    try await restart(0)
    for index in copiers[0].indices {
      for _ in 0..<2000 { guard try await Self.work(&copiers[0][index], reads: false) else { break } }
    }
    try await world.link().copyOffsets()
  }

  private func promote(expectsHalt: Bool) async throws {
    var promotion = Promotion(quiet: .zero)
    let attempt = try? await Copier(world.link()).attempt(&promotion)
    let isPromoted = if case .promoted? = attempt { true } else { false }
    guard isPromoted != expectsHalt else {
      throw Violation(description: "the promotion gave \(String(describing: attempt))")
    }
    try await world.checkWriters(arePromoted: isPromoted)
  }
}

extension World {
  typealias Violation = MirrorSimulation.Violation

  /// Most runs have neither, so that they end with a promotion.
  struct Troubles: Sendable {
    var cuts: Bool
    var longOutages: Bool
  }

  func begin() -> Troubles {
    let starts: [Int64] = [0, 5, 1 << 40]
    topics["orders"] = Topic(id: 1, partitions: [SourcePartition(start: starts[roll(0...2)])])
    topics["users"] = Topic(id: 2, isCompacted: true, partitions: [SourcePartition()])
    failureOdds = roll(5...40)
    let troubles = Troubles(cuts: roll(0...3) == 0, longOutages: roll(0...3) == 0)
    for _ in 0..<roll(0...40) { change(troubles) }
    return troubles
  }

  func change(_ troubles: Troubles) {
    let name = ["orders", "users"][roll(0...1)]
    guard var topic = topics[name] else { return }
    defer { topics[name] = topic }
    let (index, now) = (roll(0...topic.partitions.count - 1), clock.now.milliseconds)
    var partition = topic.partitions[index]
    defer { topic.partitions[index] = partition }
    func anyOffset() -> Int64 { partition.start + Int64(roll(0...Int(partition.end - partition.start))) }
    clock.advance(by: 100)
    switch roll(0...29) {
    case 0...13:
      let records = (0..<roll(1...6)).map { _ in ("k\(roll(0...9))", roll(0...3) == 0 ? nil : "v\(roll(0...999_999))") }
      partition.append(records, at: now, by: roll(0...2) == 0 ? Int64(roll(1...2)) : nil, compressed: roll(0...1) == 0)
    case 14...20: partition.endTransaction(of: Int64(roll(1...2)), commits: roll(0...1) == 0)
    case 21...23 where topic.isCompacted:
      partition.compact(now: now, tombstoneLifetime: Self.tombstoneLifetime)
      guard troubles.longOutages, roll(0...1) == 0 else { break }
      clock.advance(by: Self.tombstoneLifetime + 1)
      partition.compact(now: clock.now.milliseconds, tombstoneLifetime: Self.tombstoneLifetime)
    case 21...22: partition.trim(to: anyOffset())
    case 24: partition.elect(Int32(roll(0...1)))
    case 25 where troubles.cuts: partition.cut(roll(1...3))
    case 26 where topic.partitions.count < 2: topic.partitions.append(SourcePartition())
    default: offsets["g\(roll(0...1))", default: [:]][KafkaPartition(name, Int32(index))] = anyOffset()
    }
  }

  func calmDown() {
    failureOdds = 0
    for (name, topic) in topics {
      for index in topic.partitions.indices {
        for producer: Int64 in 1...2 {
          topics[name]?.partitions[index].endTransaction(of: producer, commits: producer == 1)
        }
      }
    }
  }

  private var pairs: [(name: KafkaPartition, there: SourcePartition, here: TopicPartition)] {
    state.topics.topicsByName.flatMap { topic in
      zip(topic.partitions.indices, topics[topic.name.rawValue]?.partitions ?? []).compactMap { index, there in
        state.topics.partition(topic.partitions[index]).map {
          (KafkaPartition(topic.name.rawValue, Int32(index)), there, $0)
        }
      }
    }
  }

  private func require(_ holds: Bool, _ rule: @autoclosure () -> String) throws {
    if !holds { throw Violation(description: rule()) }
  }

  /// After every step.
  func checkSafety() throws {
    for (name, there, here) in pairs {
      let batches = (stored[here.number] ?? []).filter { $0.nextOffset > here.startOffset }
      let isDense = zip(batches, batches.dropFirst()).allSatisfy { $0.nextOffset == $1.baseOffset }
      let covered = (batches.first?.baseOffset ?? here.nextOffset) <= here.startOffset
      try require(isDense && covered, "2: every offset of \(name) is covered once")
      try require(batches.last?.nextOffset ?? here.startOffset == here.nextOffset, "2: \(name) ends at its last batch")
      try require(here.startOffset.rawValue <= there.start, "4: the start of \(name) never passes the source's")
      for group in offsets.keys {
        let offset = state.groups.groups[group]?.offsets[here.number]?.offset ?? 0
        try require(offset <= here.nextOffset.rawValue, "4: an offset of \(group) never passes the end of \(name)")
      }
    }
  }

  /// Once the source stands still and a copier has caught up.
  func checkEqual(_ status: MirrorStatus, _ troubles: Troubles) throws -> Set<String> {
    var seen: Set<String> = []
    try require(pairs.count == topics.values.reduce(0) { $0 + $1.partitions.count }, "all partitions are followed")
    for (name, there, here) in pairs {
      let records = try records(of: here.number)
      try require(
        records.allSatisfy(there.history.contains), "1: \(name) has only records that were committed at the source")
      if let problem = status.partitions.first(where: { $0.name == name && $0.isHalted })?.problem {
        let isCut = problem == MirrorHalt.truncated.description
        try require(isCut ? there.wasCut : troubles.longOutages, "5: \(name) halts only for a reason, not: \(problem)")
        seen.insert(isCut ? "halt for a cut" : "halt for tombstones")
        continue
      }
      let extent = (Int64(here.startOffset.rawValue), Int64(here.nextOffset.rawValue))
      try require(
        extent == (there.start, there.end), "1: \(name) is \(extent), and the source's \((there.start, there.end))")
      try require(Set(records).isSuperset(of: there.visible), "1: \(name) has all that the source shows")
      func table(_ records: [Record]) -> [String: String] { records.reduce(into: [:]) { $0[$1.key] = $1.value } }
      if topics[name.topic]?.isCompacted != true {
        try require(records == there.visible, "5: \(name) has nothing that the source has lost")
      } else if !there.wasCut {
        try require(table(records) == table(there.visible), "6: \(name) has no value whose tombstone it has missed")
      }
      for (group, offsets) in offsets {
        let copied = state.groups.groups[group]?.offsets[here.number]?.offset
        try require(
          copied == offsets[name].map { min($0, there.end) }, "4: \(group) has the source's offset in \(name)")
      }
      let batches = stored[here.number] ?? []
      if batches.contains(where: { $0.codec == .gzip && $0.nextOffset > $0.baseOffset.advanced(by: $0.count) }) {
        seen.insert("compressed with holes")
      }
      if zip(batches, batches.dropFirst()).contains(where: { $0.nextOffset < $1.baseOffset }) { seen.insert("skip") }
    }
    return seen
  }

  func checkWriters(arePromoted: Bool) throws {
    for topic in state.topics.topicsByName {
      var copy = PartitionCopy(.init(topic.id, 0), expectedEnd: state.topics.nextOffsets(of: [topic.partitions[0]])[0])
      copy.start = copy.expectedEnd.advanced(by: 1)
      let others: [Command] = [
        .topic(.alter(id: topic.id, partitions: 9, settings: nil)),
        .topic(.moveStarts(log: Offset(0), index: LogIndex(0), partitions: [topic.partitions[0]: Offset(0)])),
        .transaction("t", .add(ProducerEpoch(id: 1, epoch: 0), [topic.partitions[0]])),
      ]
      if arePromoted { try require((try? self.copy([copy])) == nil, "3: no copier writes after a promotion") }
      for command in others {
        try require(
          ((try? submit(command)) != nil) == arePromoted, "3: others write only after a promotion: \(command)")
      }
    }
  }
}
