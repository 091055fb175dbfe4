import Algorithms
import KafkaProtocol

/// Plays a client's part in a fetch session, for a client that has no sessions, such as librdkafka. It is a value.
///
/// It reduces each full request to the partitions that have changed, and fills the session's answer up with the last results of the
/// others. The client sees no difference, and a quiet partition is neither looked up nor watched anew.
struct FullFetchTranslator {
  /// An estimate of a slot with its part of the request.
  static let partitionBytes = 256

  private struct Slot {
    var wanted: FetchRequest.Partition
    /// The number of the last request that named it.
    var request = 0
  }

  /// The client's present request.
  private(set) var request: FetchRequest
  /// Each topic's slots are sorted by index. librdkafka rotates the order of its partitions with each request.
  private var ranges: [FetchedTopic: Range<Int>] = [:]
  private var slots: [Slot] = []
  /// The last result for each slot, without records.
  private var results: [FetchRequest.PartitionResult] = []
  /// The slot of each partition of `request`.
  private var order: [Int] = []
  private var requestCount = 0

  /// nil: the request names a partition twice.
  init?(_ request: FetchRequest) {
    self.request = request
    for (topic, parts) in Dictionary(grouping: request.topics, by: FetchedTopic.init) {
      let first = slots.count
      slots += parts.flatMap(\.partitions).sorted { $0.index < $1.index }.map { Slot(wanted: $0) }
      ranges[topic] = first..<slots.count
    }
    results = Array(repeating: FetchRequest.PartitionResult(), count: slots.count)
    guard reduce(request) != nil else { return nil }
  }

  /// Returns the request with only those partitions that differ from the last one.
  ///
  /// - Returns: nil if it has other partitions. The translator is then of no further use.
  mutating func reduce(_ full: FetchRequest) -> FetchRequest? {
    request = full
    // A full request ignores them, and the budget of sessions does not count them.
    request.forgotten = []
    var reduced = request
    reduced.topics = []
    requestCount += 1
    order.removeAll(keepingCapacity: true)
    for topic in full.topics {
      guard !topic.partitions.isEmpty, let range = ranges[FetchedTopic(topic)] else { return nil }
      var changed: [FetchRequest.Partition] = []
      for wanted in topic.partitions {
        guard let slot = slot(of: wanted.index, in: range), slots[slot].request < requestCount else { return nil }
        if slots[slot].wanted != wanted { changed.append(wanted) }
        slots[slot] = Slot(wanted: wanted, request: requestCount)
        order.append(slot)
      }
      if !changed.isEmpty { reduced.topics.append(.init(name: topic.name, id: topic.id, partitions: changed)) }
    }
    return order.count == slots.count ? reduced : nil
  }

  /// Returns a result for each partition of the present request, in its order.
  mutating func expand(_ changes: [FetchRequest.TopicResult]) -> [FetchRequest.TopicResult] {
    var changed: [Int] = []
    for topic in changes {
      let range = ranges[FetchedTopic(topic)] ?? 0..<0
      for result in topic.partitions {
        guard let slot = slot(of: result.index, in: range) else {
          preconditionFailure("partition \(result.index) of \(topic.name) was answered, but not asked for")
        }
        results[slot] = result
        changed.append(slot)
      }
    }
    var position = 0
    let expanded = request.topics.map { topic in
      topic.map { _ in
        defer { position += 1 }
        return results[order[position]]
      }
    }
    for slot in changed {
      results[slot].records = RecordBytes([])
      results[slot].abortedTransactions?.removeAll()
    }
    return expanded
  }

  private func slot(of index: Int32, in range: Range<Int>) -> Int? {
    // A consumer often has all partitions of a topic.
    let guess = range.lowerBound + Int(index)
    if range.contains(guess), slots[guess].wanted.index == index { return guess }
    let found = slots[range].partitioningIndex { $0.wanted.index >= index }
    return range.contains(found) && slots[found].wanted.index == index ? found : nil
  }
}

/// Decides when the full requests of a connection are worth a session.
struct FullFetchStreak {
  /// With fewer partitions, a session saves less than it costs.
  static let minimumPartitions = 64
  /// A session costs about two requests to open, and ends whenever the client pauses a partition.
  static let minimumRequests = 8

  private var (partitions, requests) = (0, 0)

  /// - Returns: whether to open a session with this request.
  mutating func note(_ request: FetchRequest) -> Bool {
    let count = request.partitionCount
    requests = exchange(&partitions, with: count) == count ? requests + 1 : 1
    return count >= Self.minimumPartitions && requests.isMultiple(of: Self.minimumRequests)
  }
}

extension FetchRequest {
  var partitionCount: Int { topics.reduce(0) { $0 + $1.partitions.count } }
}
