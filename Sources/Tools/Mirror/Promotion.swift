import KafkaClient
import LogFormat
import ReplicatedState

/// Decides when topics may be opened: when nothing is left at the source, and nothing has arrived there for a while. A value.
struct Promotion {
  enum Verdict: Equatable {
    case ready(ends: [TopicID: [Offset]])
    case wait(String)
    case refuse(String)
  }

  private let quiet: Duration
  private let isSelectionKnown: Bool
  private var still: (ends: [KafkaPartition: Offset?], since: Timestamp)?

  /// - Parameter isSelectionKnown: as in ``MirrorOptions``.
  init(quiet: Duration, isSelectionKnown: Bool = true) {
    (self.quiet, self.isSelectionKnown) = (quiet, isSelectionKnown)
  }

  /// - Parameter time: at which the source was asked.
  mutating func verdict(on status: MirrorStatus, at time: Timestamp) -> Verdict {
    let closed = status.partitions.filter { !$0.isPromoted }
    let ends = Dictionary(closed.map { ($0.name, $0.sourceEnd) }) { $1 }
    let moved = closed.first { partition in still.map { $0.ends[partition.name] != ends[partition.name] } ?? false }
    if still?.ends != ends { still = (ends, time) }
    if let halted = closed.first(where: \.isHalted) { return .refuse("\(halted.name): \(halted.problem ?? "")") }
    guard isSelectionKnown || status.otherTopics.isEmpty || closed.isEmpty else {
      return .refuse(
        "no copier has told this leader which topics are to move, and the source has others that are not here "
          + "(\(status.otherTopics.abridged)): give --topics, as to 'logctl mirror run'")
    }
    if let moved, moved.sourceEnd != nil {
      return .wait("\(moved.name) is still being written at the source: stop its producers")
    }
    if let reason = closed.lazy.compactMap(Self.obstacle).first { return .wait(reason) }
    guard let since = still?.since, since.advanced(by: quiet) <= time || closed.isEmpty else {
      return .wait("the source's ends have not stood still for \(quiet) yet: stop all producers of these topics")
    }
    var copied: [TopicID: [Offset]] = [:]
    for partition in closed { if let topic = partition.topic { copied[topic, default: []].append(partition.end) } }
    return .ready(ends: copied)
  }

  /// Why the groups keep the topics closed; nil if they do not.
  ///
  /// - Parameter sync: read right after the offsets were copied.
  static func obstacle(in sync: GroupSync) -> String? {
    let unstored = Set((sync.changes + sync.queueChanges).map(\.group))
    for group in sync.groups {
      if let problem = group.problem { return "group \(group.name): \(problem); or leave it out with --groups" }
      if let conflict = group.conflict { return "group \(group.name): \(conflict)" }
      if unstored.contains(group.name), !group.hasMembersAtSource {
        if group.isQueue { return "group \(group.name): its start here is not yet that of the source" }
        return
          "group \(group.name): the offsets here are not those of the source: if it has members here that have not "
          + "committed yet, stop them; if a queue here has its name, delete that; or leave it out with --groups"
      }
    }
    return nil
  }

  /// All that was proved, a line each.
  func proof(_ status: MirrorStatus, _ groups: [GroupSync.Group], rights: String, pattern: String?) -> [String] {
    let topics = Dictionary(grouping: status.partitions.filter { !$0.isPromoted }, by: \.name.topic)
    let selection = pattern.map { "every topic of the source that '\($0)' matches" } ?? "every selected topic"
    var lines = ["proved: \(selection) is here; topics that are not selected: \(status.otherTopics.count)"]
    for (name, partitions) in topics.sorted(by: { $0.key < $1.key }) {
      lines.append("proved: topic \(name) ends at \(partitions.map { "\($0.end)" }.abridged) on both sides")
    }
    lines.append("proved: no transaction is open, and the ends have stood still for \(quiet)")
    for group in groups {
      let state =
        group.hasMoved
        ? "has \(group.isQueue ? "started" : "committed") here, and is no further at the source"
        : group.beyondEnd.isEmpty
          ? "gets the source's offsets" : "gets the source's offsets, but the end in \(group.beyondEnd.abridged)"
      lines.append("proved: group \(group.name) \(state)")
      if group.isQueue, !group.hasMoved {
        lines.append("note: \(GroupSync.note(onShareGroup: group.name, unstarted: group.unstarted))")
      }
    }
    if groups.isEmpty { lines.append("proved: no selected group has offsets in these topics") }
    return lines + ["rights: \(rights)"]
  }

  private static func obstacle(in partition: MirrorStatus.Partition) -> String? {
    let name = partition.name
    if let problem = partition.problem { return "\(name): \(problem)" }
    if partition.topic == nil { return "\(name) is not here yet" }
    if partition.hasOpenTransaction {
      return "\(name) has an open transaction at the source: end it, or let it time out"
    }
    guard let end = partition.sourceEnd else { return "the source has not told where \(name) ends" }
    return end == partition.end ? nil : "\(name) ends at \(partition.end) here and at \(end) at the source"
  }
}

extension Copier {
  /// Producers stand still meanwhile.
  private static let promotionInterval = Duration.milliseconds(200)
  private static let noteInterval = Duration.seconds(5)

  /// Copies what is left, and opens the topics in one entry.
  ///
  /// - Parameters:
  ///   - quiet: how long the source's ends must stand still.
  ///   - timeout: nil: it waits until something needs a person.
  ///   - show: gets the lines of what was proved, before the topics are opened.
  /// - Returns: the number of topics that were opened, and the groups as they were then.
  package func promote(
    quiet: Duration, timeout: Duration?, show: @escaping @Sendable ([String]) -> Void = { _ in }
  ) async throws -> (topics: Int, groups: [GroupSync.Group]) {
    try await withThrowingTaskGroup(of: (Int, [GroupSync.Group])?.self) { tasks in
      tasks.addTask {
        try await copyRecords()
        return nil
      }
      tasks.addTask { try await awaitPromotion(quiet: quiet, timeout: timeout, show) }
      defer { tasks.cancelAll() }
      guard let result = try await tasks.next() ?? nil else { throw CancellationError() }
      return result
    }
  }

  private func awaitPromotion(
    quiet: Duration, timeout: Duration?, _ show: ([String]) -> Void
  ) async throws -> (Int, [GroupSync.Group]) {
    var (promotion, told) = (
      Promotion(quiet: quiet, isSelectionKnown: link.options.isSelectionKnown), ContinuousClock.now
    )
    let deadline = timeout.map { ContinuousClock.now + $0 }
    while true {
      var reason: String
      do {
        switch try await attempt(&promotion, show: show) {
        case .promoted(let topics, let groups): return (topics, groups)
        case .waiting(let obstacle): reason = obstacle
        }
      } catch  where error.mayPass { reason = "\(error)" }
      if let deadline, .now >= deadline { throw MirrorError("nothing was promoted: \(reason)") }
      if deadline == nil, let refusal = await topicProblem ?? link.progress.refusal {
        throw MirrorError("the copy has stopped: \(refusal)")
      }
      if .now - told >= Self.noteInterval {
        link.options.note("waiting: \(reason)")
        told = .now
      }
      try await Task.sleep(for: Self.promotionInterval)
    }
  }

  enum Attempt {
    case promoted(topics: Int, [GroupSync.Group])
    case waiting(String)
  }

  func attempt(_ promotion: inout Promotion, show: ([String]) -> Void = { _ in }) async throws -> Attempt {
    // Most offsets go ahead, so that the promotion's entry has space for the rest.
    try await link.copyOffsets()
    let time = link.options.clock()
    let status = try await status()
    switch promotion.verdict(on: status, at: time) {
    case .refuse(let reason): throw MirrorError("nothing was promoted: \(reason)")
    case .wait(let reason): return .waiting(reason)
    case .ready(let ends):
      // The starts of queues have entries of their own, so they go just before the promotion's.
      let sync = try await link.copyQueueStarts(of: link.groups())
      if ends.isEmpty { return .promoted(topics: 0, sync.groups) }
      if let obstacle = Promotion.obstacle(in: sync) { return .waiting(obstacle) }
      let names = Set(status.partitions.filter { !$0.isPromoted }.map(\.name.topic))
      switch try await link.compareRights(for: Array(names)) {
      case .unproved(let reason): return .waiting(reason)
      case .proved(let rights):
        show(promotion.proof(status, sync.groups, rights: rights, pattern: link.options.topics.pattern))
      }
      try await link.target.promote(ends: ends, offsets: sync.changes)
      return .promoted(topics: ends.count, sync.groups)
    }
  }
}
