import KafkaProtocol
import NIOCore

/// Loads the compacted topic again and again, as an application loads a table. It begins at any node, and goes on at the leader.
final class TableReader {
  /// One pass from the start of the partition.
  private struct Load {
    let began: NIODeadline
    var position: Int64 = 0
    /// The largest stable end that a node has named. No answer was compacted by a record behind it.
    var end: Int64 = 0
    var present: Set<Int64> = []
  }

  private static let partition = PartitionKey(.prices, 0)

  private let context: ClientContext
  private let client: KafkaClient

  init(_ context: ClientContext) {
    self.context = context
    client = KafkaClient("table", context)
  }

  func start() {
    guard !context.isFinishing else { return client.close() }
    fetch(Load(began: context.world.now), at: .node(client.anyNode()))
  }

  private func fetch(_ load: Load, at route: KafkaClient.Route) {
    var request = FetchRequest.with { $0.readsCommitted = true }
    let wanted = FetchRequest.Partition.with { ($0.index, $0.offset) = (Self.partition.index, load.position) }
    request.topics = Self.partition.listing(wanted).map(FetchRequest.Topic.init)
    client.send(request, to: route) { [self] response in
      guard let result = response?.results.first?.result, result.error == .none,
        let fetched = client.decode(result, of: Self.partition, from: load.position, readsCommitted: true)
      else { return context.pause(then: start) }
      context.records.read(fetched, of: Self.partition, readsCommitted: true)
      var load = load
      (load.position, load.end) = (fetched.offsets.upperBound, max(load.end, result.lastStableOffset))
      load.present.formUnion(fetched.entries.map(\.offset))
      if case .leader = route, load.position >= load.end { check(load) } else { proceed(with: load) }
    }
  }

  private func proceed(with load: Load) {
    if isInTime(load) { fetch(load, at: .leader) } else { start() }
  }

  /// The promise holds for a reader that takes less than the tombstone age, by the clocks of the leaders.
  private func isInTime(_ load: Load) -> Bool {
    context.world.now - load.began + context.world.clockSkew < WorkloadTopic.tombstoneAge
  }

  private func check(_ load: Load) {
    if isInTime(load) {
      context.world.cover("a table is loaded within the tombstone age")
      context.records.audit(Self.partition, offsets: 0..<load.position, present: load.present)
    }
    context.pause(then: start)
  }
}
