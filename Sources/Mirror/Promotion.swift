import CommitLog
import KafkaClient

/// Decides when topics may be opened: when nothing is left at the source, and nothing has arrived there for a while. A value.
struct Promotion {
  enum Verdict: Equatable {
    case ready(ends: [TopicID: [Offset]])
    case wait(String)
    case refuse(String)
  }

  private let quiet: Duration
  private var still: (ends: [KafkaPartition: Offset?], since: Timestamp)?

  init(quiet: Duration) { self.quiet = quiet }

  /// - Parameter time: at which the source was asked.
  mutating func verdict(on status: MirrorStatus, at time: Timestamp) -> Verdict {
    let closed = status.partitions.filter { !$0.isPromoted }
    let ends = Dictionary(closed.map { ($0.name, $0.sourceEnd) }) { $1 }
    let moved = closed.first { partition in still.map { $0.ends[partition.name] != ends[partition.name] } ?? false }
    if still?.ends != ends { still = (ends, time) }
    if let halted = closed.first(where: \.isHalted) { return .refuse("\(halted.name): \(halted.problem ?? "")") }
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
  ///   - timeout: nil: none.
  /// - Returns: the number of topics that were opened, and the groups as they were then.
  package func promote(quiet: Duration, timeout: Duration?) async throws -> (topics: Int, groups: [GroupSync.Group]) {
    try await withThrowingTaskGroup(of: (Int, [GroupSync.Group])?.self) { tasks in
      tasks.addTask {
        try await copyRecords()
        return nil
      }
      tasks.addTask { try await awaitPromotion(quiet: quiet, timeout: timeout) }
      defer { tasks.cancelAll() }
      guard let result = try await tasks.next() ?? nil else { throw CancellationError() }
      return result
    }
  }

  private func awaitPromotion(quiet: Duration, timeout: Duration?) async throws -> (Int, [GroupSync.Group]) {
    var (promotion, told) = (Promotion(quiet: quiet), ContinuousClock.now)
    let deadline = timeout.map { ContinuousClock.now + $0 }
    while true {
      var reason: String
      do {
        switch try await attempt(&promotion) {
        case .promoted(let topics, let groups): return (topics, groups)
        case .waiting(let obstacle): reason = obstacle
        }
      } catch  where error.mayPass { reason = "\(error)" }
      if let deadline, .now >= deadline { throw MirrorError("nothing was promoted: \(reason)") }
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

  func attempt(_ promotion: inout Promotion) async throws -> Attempt {
    // Most offsets go ahead, so that the promotion's entry has space for the rest.
    try await link.copyOffsets()
    let time = link.options.clock()
    switch promotion.verdict(on: try await status(), at: time) {
    case .refuse(let reason): throw MirrorError("nothing was promoted: \(reason)")
    case .wait(let reason): return .waiting(reason)
    case .ready(let ends):
      let sync = try await link.groups()
      if let group = sync.groups.first(where: { $0.problem != nil }) {
        return .waiting("group \(group.name): \(group.problem ?? ""); or leave it out with --groups")
      }
      try await link.target.promote(ends: ends, offsets: sync.changes)
      return .promoted(topics: ends.count, sync.groups)
    }
  }
}
