import Synchronization

/// The times in which a test has killed, paused or removed the operator that all tests share.
///
/// Each costs a Lease of 15 s, and the kubelet doubles its wait before each restart of a container. So a few in a row take minutes.
enum OperatorOutage {
  /// All outages of a run together.
  static let longest = Duration.seconds(900)

  /// Whether this task causes the present outage.
  @TaskLocal static var isOurs = false
  private static let state = Mutex<(past: Duration, since: ContinuousClock.Instant?)>((.zero, nil))

  static var total: Duration { state.withLock { $0.past + ($0.since?.duration(to: .now) ?? .zero) } }

  /// Runs `body` while no other test needs the operator to stay, and waits until one is at work again.
  static func during(test: String = #function, _ body: () async throws -> Void) async throws {
    try await Cluster.operatorTurn.whileMine {
      let began = ContinuousClock.now
      defer { print("\(test) took the operator away for \(began.duration(to: .now).components.seconds) s") }
      state.withLock { $0.since = began }
      defer { state.withLock { $0 = ($0.past + ($0.since?.duration(to: .now) ?? .zero), nil) } }
      try await $isOurs.withValue(true) {
        try await body()
        try await Cluster.operatorReconciles(1)
      }
    }
  }
}
