import KafkaProtocol

/// A client's side of a fetch session with one node, as Java has it. It turns full requests into incremental ones and their answers back
/// into full ones, so that every check of a Fetch also holds for the partitions that the node has left out.
struct ClientFetchSession {
  private var id: Int32 = 0
  private var epoch = FetchRequest.openingEpoch
  private var wanted: [(key: PartitionKey, partition: FetchRequest.Partition)] = []
  /// The last result of each partition, without its records.
  private var known: [PartitionKey: FetchRequest.PartitionResult] = [:]

  mutating func reduce(_ full: FetchRequest) -> FetchRequest {
    var request = full
    request.sessionID = id
    request.sessionEpoch = epoch
    let before = wanted
    wanted = full.topics.flatMap { topic in
      topic.partitions.map { (PartitionKey(topic: topic.name, index: $0.index), $0) }
    }
    // It stays so if the answer is lost.
    epoch = FetchRequest.openingEpoch
    guard !request.isFull else { return request }
    request.topics = wanted.filter { new in !before.contains { $0 == new } }
      .map { .init(name: $0.key.topic, partitions: [$0.partition]) }
    request.forgotten = before.filter { old in !wanted.contains { $0.key == old.key } }
      .map { .init(name: $0.key.topic, partitions: [Number($0.key.index)]) }
    return request
  }

  /// - Returns: nil if the node has left out a partition that the client knows nothing of.
  mutating func expand(_ response: FetchRequest.Response, to request: FetchRequest) -> FetchRequest.Response? {
    id = response.sessionID
    epoch = id == 0 ? FetchRequest.openingEpoch : request.sessionEpoch + 1
    let results = (request.isFull ? [:] : known).merging(response.results.map { ($0.key, $0.result) }) { $1 }
    var full = response
    full.topics = []
    known = [:]
    for (key, _) in wanted {
      guard var result = results[key] else { return nil }
      full.topics.append(.init(name: key.topic, partitions: [result]))
      result.records = RecordBytes([])
      if result.error == .none, result.preferredReplica < 0 { known[key] = result }
    }
    return full
  }
}
