import Basics
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Keeps a leader's ``ProducerShares`` in step with its log, and reports them. Confined to the replica's event loop.
final class ProducerQuota {
  /// In seconds. A review takes some milliseconds when the table is large.
  private static let reviewInterval = 5
  /// Teams can be as many as topics, which is too many for a label.
  private static let teamsInMetrics = 10

  var teams: TeamLookup?
  /// The number of pairs that the voters' memory allows.
  var memoryLimit = Int.max
  private let views: StateViews
  private let environment: any NodeEnvironment
  private let logger: Logger
  private var shares = ProducerShares(capacity: 0)
  /// The term of the leadership that the shares belong to.
  private var term: Term?
  private var ticks = 0
  private var throttle = LogThrottle(interval: .minutes(1))
  private let totalGauge = Gauge(label: "proglog_producer_pairs")
  private var teamGauges: [ProducerShares.Team: (pairs: Gauge, limit: Gauge)] = [:]

  init(views: StateViews, environment: any NodeEnvironment, logger: Logger) {
    self.views = views
    self.environment = environment
    self.logger = logger
  }

  /// On a leader; idle ones are released at each review.
  var activePairs: Int { shares.count }

  var uses: [TableUse] {
    let table = BoundedTable.producers
    return shares.counts.map { team, pairs in
      TableUse(table.rawValue, team: "\(team)", in: table.unit, used: pairs, limit: shares.limit(of: team))
    }
  }

  /// - Returns: why the producer's batch is refused; nil if the table will remember it.
  func reservePair(of producer: TopicProducer, for write: TopicWrite, termAsLeader term: Term?) -> ProduceError? {
    adoptPairs(in: term)
    let pair = TopicProducers.Pair(producer: producer.id, partition: write.partition)
    guard !shares.contains(pair) else { return nil }
    let team = team(of: write.partition, user: write.user)
    guard !shares.reserve(pair, for: team) else { return nil }
    let (pairs, total) = (shares.counts[team] ?? 0, shares.count)
    let remedy =
      "reuse producers instead of creating new ones; a pair is released \(TopicProducers.protection.components.seconds) s "
      + "after its last batch"
      + (views.proposed.topicProducers?.limit ?? 0 > memoryLimit ? "; or give the voters more memory" : "")
    if let leftOut = throttle.admit(at: environment.now) {
      var metadata: Logger.Metadata = [
        "team": "\(team)", "pairs": "\(pairs)", "pairs_of_all_teams": "\(total)", "left_out": "\(leftOut)",
        "what_to_do": "\(remedy)",
      ]
      metadata["subject"] = write.user.map { "\($0)" }
      logger.warning("a team has used up its share of the producer table", metadata: metadata)
    }
    return .tooManyProducers(
      "the share of \(team) in the producer table is used up, with \(pairs) active pairs of idempotent producer and "
        + "partition (all teams: \(total) of \(shares.capacity)): \(remedy)")
  }

  /// Call it once a second.
  ///
  /// - Returns: whether it is time for a review.
  func tick() -> Bool {
    ticks += 1
    return ticks.isMultiple(of: Self.reviewInterval)
  }

  /// Releases the pairs that the table may evict, and records the metrics.
  ///
  /// - Parameter areAllProposed: a pair that is reserved is in the table only once its entry is proposed.
  func review(termAsLeader term: Term?, areAllProposed: Bool) {
    adoptPairs(in: term)
    if areAllProposed, let table = views.proposed.topicProducers {
      let now = environment.time
      shares.release { !table.isProtected($0, at: now) }
    }
    recordMetrics()
  }

  /// The log does not say which user wrote a batch, so a new leader counts the pairs that it finds by their topics.
  private func adoptPairs(in term: Term?) {
    defer { self.shares.capacity = min(views.proposed.topicProducers?.limit ?? self.shares.capacity, memoryLimit) }
    guard self.term != term else { return }
    var shares = ProducerShares(capacity: 0)
    if term != nil {
      guard let pairs = views.proposed.topicProducers?.protectedPairs(at: environment.time) else { return }
      for (partition, pairs) in Dictionary(grouping: pairs, by: \.partition) {
        let team = team(of: partition, user: nil)
        for pair in pairs { shares.adopt(pair, for: team) }
      }
    }
    self.shares = shares
    self.term = term
  }

  private func team(of partition: PartitionNumber, user: String?) -> ProducerShares.Team {
    ProducerShares.team(
      of: views.proposed.topics?.topic(of: partition)?.name.rawValue ?? "", user: user,
      lookup: teams)
  }

  private func recordMetrics() {
    totalGauge.record(shares.count)
    var stale = teamGauges
    for (team, pairs) in shares.counts.sorted(by: { $0.value > $1.value }).prefix(Self.teamsInMetrics) {
      let label = [("team", "\(team)")]
      let gauges =
        stale.removeValue(forKey: team) ?? (
          pairs: Gauge(label: "proglog_team_producer_pairs", dimensions: label),
          limit: Gauge(label: "proglog_team_producer_pairs_limit", dimensions: label)
        )
      gauges.pairs.record(pairs)
      gauges.limit.record(shares.limit(of: team))
      teamGauges[team] = gauges
    }
    for (team, gauges) in stale {
      gauges.pairs.destroy()
      gauges.limit.destroy()
      teamGauges[team] = nil
    }
  }
}
