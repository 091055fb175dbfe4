import LogFormat
import NIOCore
import ReplicaInterface
package import ReplicatedState

/// Finds the counters of a topic by the number of any of its partitions, so that no batch costs the hash of a name.
///
/// A topic gets counters when it is first used. Numbers are never reused, so one that is created again starts from zero.
package final class TopicTraffic: Sendable {
  /// With fewer entries, those of deleted topics are not worth a search.
  private static let leastEntriesToPrune = 1024

  private struct State {
    /// The partitions of a topic share one object, and the first of them has it if any has.
    var counters: [PartitionNumber: TopicCounters]
    var entriesToPrune = TopicTraffic.leastEntriesToPrune
  }

  private let log: any ReplicatedLog
  /// By itself too, for `log` is written one record at a time.
  private let ofLog = TopicCounters()
  private let state: NIOLoopBoundBox<State>

  init(log: any ReplicatedLog) {
    self.log = log
    state = .makeBoxSendingValue(State(counters: [.log: ofLog]), eventLoop: log.environment.eventLoop)
  }

  /// On the event loop. nil: the topic was deleted.
  func counters(of number: PartitionNumber) -> TopicCounters? {
    number == .log ? ofLog : state.value.counters[number] ?? add(number)
  }

  /// On the event loop. Zeros for a topic that nobody has used.
  package func totals(of partitions: Topic.Partitions) -> TopicCounters.Totals {
    state.value.counters[partitions[0]]?.totals ?? TopicCounters.Totals()
  }

  /// From any thread. Nothing is counted for a topic that does not exist, so clients cannot add names.
  @Sendable func countRefusal(on topic: String, _ cause: RefusalCause) {
    let loop = log.environment.eventLoop
    guard loop.inEventLoop else { return loop.execute { self.countRefusal(on: topic, cause) } }
    log.topics?.number(of: 0, in: topic).flatMap(counters)?.countRefusal(cause)
  }

  /// On the event loop. Of each topic that was used, under the number of its first partition, among others.
  var all: [PartitionNumber: TopicCounters] { state.value.counters }

  private func add(_ number: PartitionNumber) -> TopicCounters? {
    guard let table = log.topics, let first = table.topic(of: number)?.partitions[0] else { return nil }
    if state.value.counters.count >= state.value.entriesToPrune {
      let kept = state.value.counters.filter { table.contains($0.key) }
      state.value = State(counters: kept, entriesToPrune: max(Self.leastEntriesToPrune, 2 * kept.count))
    }
    let counters = state.value.counters[first] ?? TopicCounters()
    state.value.counters[first] = counters
    state.value.counters[number] = counters
    return counters
  }
}
