import CoreMetrics

/// Counts connections by their listener and login, so that people can see when a port is unused. It runs on the node's event loop.
final class ListenerMetrics {
  struct Key: Hashable {
    var listener: String
    var login: ListenerSecurity.Login
  }

  private struct Series {
    var count = 0
    let open: Gauge
    let total: Counter
  }

  private var series: [Key: Series] = [:]

  /// Every series exists from the start, because "no data" would not tell that nobody came.
  init(_ listeners: [KafkaListener]) {
    for listener in listeners {
      for login in listener.security.logins {
        let labels = [("listener", listener.name), ("login", login.rawValue)]
        let open = Gauge(label: "proglog_kafka_listener_connections", dimensions: labels)
        open.record(0)
        series[Key(listener: listener.name, login: login)] = Series(
          open: open, total: Counter(label: "proglog_kafka_listener_logins_total", dimensions: labels))
      }
    }
  }

  func opened(_ key: Key) {
    series[key]?.total.increment()
    add(1, to: key)
  }

  func closed(_ key: Key) { add(-1, to: key) }

  private func add(_ difference: Int, to key: Key) {
    series[key]?.count += difference
    if let changed = series[key] { changed.open.record(changed.count) }
  }
}
