import CoreMetrics
import Logging
import NIOCore

/// The sender of a request, as the coordinator records it.
struct GroupClient {
  /// nil: it is not authenticated.
  var user: String?
  /// The client's self-reported ID.
  var id = ""
  /// As Kafka shows it: `/10.0.0.1`.
  var host = ""
}

extension GroupClient {
  init(_ caller: Caller, id: String = "") {
    self.init(user: caller.user, id: id, host: caller.address?.ipAddress.map { "/\($0)" } ?? "")
  }
}

/// Shows in metrics and in the server's log how much space each team's groups take, and which teams are refused.
final class GroupReports {
  /// The most teams to report, both of the largest and of the refused ones. This bounds the series and log lines.
  private static let maximumTeams = 50
  /// A team counts as refused for this long after a refusal, which is longer than clients wait between retries.
  private static let refusalLifetime = TimeAmount.minutes(2)

  private struct Series: Hashable {
    var name: String
    var team: GroupUsage.Team
    var label: String
    var value: String
  }

  private let logger: Logger
  private var gauges: [Series: Gauge] = [:]
  /// When each was last refused.
  private var refused: [Series: NIODeadline] = [:]

  init(logger: Logger) { self.logger = logger }

  func refuse(_ refusal: GroupRefusal, group: String, team: GroupUsage.Team, client: GroupClient?, now: NIODeadline) {
    let series = Series(name: "proglog_groups_refused", team: team, label: "reason", value: refusal.label)
    guard refused[series] != nil || refused.count < Self.maximumTeams, refused.updateValue(now, forKey: series) == nil
    else { return }
    record(1, in: series)
    var metadata: Logger.Metadata = ["team": "\(team)", "group": "\(group.prefix(100))", "why": "\(refusal)"]
    metadata["subject"] = client?.user.map { "\($0)" }
    if let client, !client.id.isEmpty { metadata["client_id"] = "\(client.id.prefix(100))" }
    if let client, !client.host.isEmpty { metadata["peer"] = "\(client.host.trimmingPrefix("/"))" }
    switch refusal {
    case .share(.queues, _, _, _), .share(.workers, _, _, _): logger.warning("queues are refused", metadata: metadata)
    default: logger.warning("consumer groups are refused", metadata: metadata)
    }
  }

  func show(_ usage: GroupUsage, now: NIODeadline) {
    refused = refused.filter { now - $0.value < Self.refusalLifetime }
    var values = refused.mapValues { _ in 1 }
    for (store, teams) in usage.used {
      for (team, bytes) in teams.sorted(by: { $0.value > $1.value }).prefix(Self.maximumTeams) {
        var series = Series(name: "proglog_groups_bytes", team: team, label: "store", value: store.rawValue)
        values[series] = bytes
        series.name = "proglog_groups_share_bytes"
        values[series] = usage.share(of: team, in: store)
      }
    }
    for series in gauges.keys where values[series] == nil { gauges.removeValue(forKey: series)?.destroy() }
    for (series, value) in values { record(value, in: series) }
  }

  /// Only the coordinator reports.
  func clear(now: NIODeadline) {
    refused = [:]
    show(GroupUsage(), now: now)
  }

  private func record(_ value: Int, in series: Series) {
    if gauges[series] == nil {
      gauges[series] = Gauge(
        label: series.name, dimensions: [("team", "\(series.team)"), (series.label, series.value)])
    }
    gauges[series]?.record(value)
  }
}
