import Basics
import CommitLog
import CoreMetrics
import Logging
import NIOCore

/// What a replica holds to keep ``ProducerShares``, on its event loop.
struct ProducerShareState {
  fileprivate var teams: TeamLookup?
  fileprivate var shares = ProducerShares()
  /// Of the leadership that the shares belong to.
  fileprivate var term: Term?
  fileprivate var ticks = 0
  fileprivate var throttle = LogThrottle(interval: .minutes(1))
  fileprivate let total = Gauge(label: "proglog_producer_pairs")
  fileprivate var gauges: [ProducerShares.Team: (pairs: Gauge, limit: Gauge)] = [:]
}

extension Replica {
  /// In seconds. A review looks at every active pair, which takes some milliseconds when the table is full.
  private static let shareReviewInterval = 5
  /// Teams can be as many as topics, which is too many for a label.
  private static let teamsInMetrics = 10

  /// Divides the table of idempotent producers among these teams. Call on `eventLoop`.
  package func setTeams(_ lookup: @escaping TeamLookup) { state.topics.producers.teams = lookup }

  /// - Returns: why the producer's batch is refused; nil if the table will remember it.
  func reservePair(of producer: TopicProducer, for write: TopicWrite) -> ProduceError? {
    adoptPairsIfTermChanged()
    let pair = TopicProducers.Pair(producer: producer.id, partition: write.partition)
    guard !state.topics.producers.shares.contains(pair) else { return nil }
    let team = team(of: write.partition, user: write.user)
    guard !state.topics.producers.shares.reserve(pair, for: team) else { return nil }
    state.reports.refusals.fullTable.refused()
    let (pairs, total) = (state.topics.producers.shares.counts[team] ?? 0, state.topics.producers.shares.count)
    let remedy =
      "reuse producers instead of creating new ones; a pair is released \(TopicProducers.protection.components.seconds) s "
      + "after its last batch"
    if let leftOut = state.topics.producers.throttle.admit(at: environment.now) {
      var metadata: Logger.Metadata = [
        "team": "\(team)", "pairs": "\(pairs)", "pairs_of_all_teams": "\(total)", "left_out": "\(leftOut)",
        "what_to_do": "\(remedy)",
      ]
      metadata["subject"] = write.user.map { "\($0)" }
      logger.warning("a team has used up its share of the producer table", metadata: metadata)
    }
    return .tooManyProducers(
      "the share of \(team) in the producer table is used up, with \(pairs) active pairs of idempotent producer and "
        + "partition (all teams: \(total) of \(TopicProducers.maximumPairs)): \(remedy)")
  }

  /// Call it once a second.
  func reviewProducerShares() {
    state.topics.producers.ticks += 1
    guard state.topics.producers.ticks.isMultiple(of: Self.shareReviewInterval) else { return }
    // A pair that is reserved is in the table only once its entry is proposed.
    proposeTurn()
    adoptPairsIfTermChanged()
    if state.topics.open.isEmpty, let table = state.ledger.state?.topicProducers {
      let now = environment.time
      state.topics.producers.shares.release { !table.isProtected($0, at: now) }
    }
    recordProducerShares()
  }

  /// The log does not say which user wrote a batch, so a new leader counts the pairs that it finds by their topics.
  private func adoptPairsIfTermChanged() {
    let term = termAsLeader
    guard state.topics.producers.term != term else { return }
    var shares = ProducerShares()
    if term != nil {
      guard let pairs = state.ledger.state?.topicProducers.protectedPairs(at: environment.time) else { return }
      for (partition, pairs) in Dictionary(grouping: pairs, by: \.partition) {
        let team = team(of: partition, user: nil)
        for pair in pairs { shares.adopt(pair, for: team) }
      }
    }
    state.topics.producers.shares = shares
    state.topics.producers.term = term
  }

  private func team(of partition: PartitionNumber, user: String?) -> ProducerShares.Team {
    ProducerShares.team(
      of: state.ledger.state?.topics.topic(of: partition)?.name.rawValue ?? "", user: user,
      lookup: state.topics.producers.teams)
  }

  private func recordProducerShares() {
    let shares = state.topics.producers.shares
    state.topics.producers.total.record(shares.count)
    var stale = state.topics.producers.gauges
    for (team, pairs) in shares.counts.sorted(by: { $0.value > $1.value }).prefix(Self.teamsInMetrics) {
      let label = [("team", "\(team)")]
      let gauges =
        stale.removeValue(forKey: team) ?? (
          pairs: Gauge(label: "proglog_team_producer_pairs", dimensions: label),
          limit: Gauge(label: "proglog_team_producer_pairs_limit", dimensions: label)
        )
      gauges.pairs.record(pairs)
      gauges.limit.record(shares.limit(of: team))
      state.topics.producers.gauges[team] = gauges
    }
    for (team, gauges) in stale {
      gauges.pairs.destroy()
      gauges.limit.destroy()
      state.topics.producers.gauges[team] = nil
    }
  }
}
