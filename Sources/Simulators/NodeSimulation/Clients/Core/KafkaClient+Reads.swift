import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

extension KafkaClient {
  /// A whole partition, as one node has it.
  struct Scan {
    var partition: PartitionKey
    var offsets: Range<Int64>
    var reads: [FetchedRecords] = []

    var position: Int64 { reads.last?.offsets.upperBound ?? offsets.lowerBound }
  }

  /// Decodes one partition of an answer without an error.
  func decode(
    _ result: FetchRequest.PartitionResult, of partition: PartitionKey, from offset: Int64, readsCommitted: Bool
  ) -> FetchedRecords? {
    do throws(TopicBatchError) {
      let fetched = try FetchedRecords(result, from: offset)
      let end = readsCommitted ? result.lastStableOffset : result.highWatermark
      context.reporter.require(
        fetched.offsets.isEmpty || end < 0 || fetched.offsets.upperBound <= end, "nothing aborted or open is read",
        "\(name) read \(fetched.offsets) of \(partition), which ends at \(end)")
      return fetched
    } catch {
      context.world.fail("responses are well-formed", "\(partition) from offset \(offset): \(error)")
      return nil
    }
  }

  /// Reads partitions from start to end with `read_committed`, at a node that is up to date. It begins again after any failure, so
  /// it ends only when no transaction is open in them.
  func scan(_ partitions: [PartitionKey], at node: @escaping () -> String, _ completion: @escaping ([Scan]) -> Void) {
    let route = Route.node(node())
    func restart() { backOff { self.scan(partitions, at: node, completion) } }
    send(ListOffsetsRequest(partitions, time: ListOffsetsRequest.earliest), to: route) { [self] starts in
      guard let starts, ListOffsetsRequest.error(in: starts) == .none else { return restart() }
      send(ListOffsetsRequest(partitions, time: ListOffsetsRequest.latest), to: route) { [self] ends in
        guard let ends, ListOffsetsRequest.error(in: ends) == .none else { return restart() }
        let scans = partitions.map { partition in
          let (start, end) = (starts.offset(of: partition), ends.offset(of: partition))
          context.reporter.require(start <= end, "offsets ascend", "\(partition) is from \(start) to \(end)")
          return Scan(partition: partition, offsets: min(start, end)..<end)
        }
        proceed(with: scans, at: route) { if let scans = $0 { completion(scans) } else { restart() } }
      }
    }
  }

  private func proceed(with scans: [Scan], at route: Route, _ completion: @escaping ([Scan]?) -> Void) {
    let unfinished = scans.filter { $0.position < $0.offsets.upperBound }
    guard !unfinished.isEmpty else { return completion(scans) }
    var request = FetchRequest.with { $0.readsCommitted = true }
    // For records in object storage.
    (request.maximumWaitMilliseconds, request.minimumBytes) = (200, 1)
    request.topics = unfinished.map(\.partition).listing { key in
      .with { ($0.index, $0.offset) = (key.index, unfinished.first { $0.partition == key }?.position ?? 0) }
    }.map(FetchRequest.Topic.init)
    send(request, to: route) { [self] response in
      guard let response, FetchRequest.error(in: response) == .none else { return completion(nil) }
      var scans = scans
      let before = scans.map(\.position)
      for (key, result) in response.results {
        guard let index = scans.firstIndex(where: { $0.partition == key }),
          let fetched = decode(result, of: key, from: scans[index].position, readsCommitted: true)
        else { return completion(nil) }
        if !fetched.offsets.isEmpty { scans[index].reads.append(fetched) }
      }
      guard scans.map(\.position) != before else { return completion(nil) }
      proceed(with: scans, at: route, completion)
    }
  }

  /// Compares a scan with all that other clients were told.
  func audit(_ scan: Scan, knownEnd: Int64, at node: String) {
    let records = context.records
    context.reporter.require(
      scan.offsets.upperBound >= knownEnd, "no record is lost",
      "\(scan.partition) ends at \(scan.offsets.upperBound) on \(node), and had reached \(knownEnd)")
    records.starts(scan.partition, at: scan.offsets.lowerBound)
    for fetched in scan.reads { records.read(fetched, of: scan.partition, readsCommitted: true) }
    records.audit(scan.partition, offsets: scan.offsets, present: Set(scan.reads.flatMap(\.entries).map(\.offset)))
  }

  /// Fetches a group's offsets, and checks them.
  ///
  /// - Parameter completion: gets those that the group has.
  func fetchOffsets(
    of group: String, in partitions: [PartitionKey], _ completion: @escaping ([PartitionKey: Int64]) -> Void
  ) {
    let keys = partitions.map { GroupChecker.Key(group: group, partition: $0) }
    let oldestAllowed = keys.map(context.groups.oldestAllowed)
    var request = OffsetFetchRequest.with { $0.requiresStable = true }
    request.groups = [.with { ($0.name, $0.topics) = (group, partitions.listing { Number($0.index) }) }]
    retry(request, to: .coordinator) { [self] response, error, _ in
      var offsets: [PartitionKey: Int64] = [:]
      for (key, oldest) in zip(keys, oldestAllowed) {
        let topic = response.groups.first?.topics.first { $0.name == key.partition.topic }
        guard error == .none, let result = topic?.partitions.first(where: { $0.index == key.partition.index }) else {
          return unexpected(error, from: .offsetFetch)
        }
        context.groups.fetched(result, for: key, oldestAllowed: oldest)
        if result.offset >= 0 { offsets[key.partition] = result.offset }
      }
      completion(offsets)
    }
  }
}

extension FetchRequest.Response {
  /// Whether it has no records, and sends its client elsewhere or hides records that were acknowledged before the request.
  func isStale(_ knownEnds: [PartitionKey: Int64]) -> Bool {
    guard results.allSatisfy({ $0.result.records.parts?.allSatisfy { $0.readableBytes == 0 } ?? true }) else {
      return false
    }
    return results.contains { key, result in
      result.error == .none && (result.preferredReplica >= 0 || result.highWatermark < knownEnds[key] ?? 0)
    }
  }

  var results: [(key: PartitionKey, result: FetchRequest.PartitionResult)] {
    topics.flatMap { topic in topic.partitions.map { (PartitionKey(topic: topic.name, index: $0.index), $0) } }
  }
}
