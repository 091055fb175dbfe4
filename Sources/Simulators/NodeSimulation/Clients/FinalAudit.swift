import KafkaProtocol
import LogFormat
import ReplicatedState

/// Reads every partition at every node, and every group's offsets, after all other clients have closed.
final class FinalAudit {
  private let context: ClientContext
  private let client: KafkaClient
  private let done: () -> Void

  init(_ context: ClientContext, done: @escaping () -> Void) {
    (self.context, self.done) = (context, done)
    client = KafkaClient("audit", context, coordinated: (.group, "audit"))
    client.versions[.listOffsets] = ListOffsetsRequest.firstVersionWithNewest...KafkaAPI.listOffsets.versions.upperBound
  }

  func start() { read(at: context.world.bootstrapServers[...]) }

  private func read(at nodes: ArraySlice<String>) {
    guard let node = nodes.first else { return fetchOffsets(context.groups.keys) }
    let records = context.records
    let knownEnds = records.partitions.map(records.knownEnd)
    let address = { node }
    client.scan(records.partitions, at: address) { [self] scans in
      for (scan, knownEnd) in zip(scans, knownEnds) { client.audit(scan, knownEnd: knownEnd, at: node) }
      let searched = scans.filter { $0.partition.belongs(to: .orders) || $0.partition.belongs(to: .log) }
      lookUp(in: searched[...], at: node) { self.read(at: nodes.dropFirst()) }
    }
  }

  /// Compares a lookup by the records' own timestamps with the records, in partitions that retention and compaction leave alone.
  private func lookUp(in scans: ArraySlice<KafkaClient.Scan>, at node: String, then next: @escaping () -> Void) {
    guard let scan = scans.first else { return next() }
    var records: [(offset: Int64, time: Int64)] = []
    for case (let offset, .record(let record, isAborted: false)) in scan.reads.flatMap(\.entries)
    where scan.offsets.contains(offset) {
      records.append((offset, record.timestamp.milliseconds))
    }
    guard let largest = records.map(\.time).max() else { return lookUp(in: scans.dropFirst(), at: node, then: next) }
    // The timestamps of `log` are finer than Kafka's, so the records do not tell which of them has the largest.
    let wantsLargest = !scan.partition.belongs(to: .log) && context.oneIn(2)
    let time = wantsLargest ? largest : context.pick(records).time
    let expected = records.first { $0.time >= time }?.offset ?? -1
    var request = ListOffsetsRequest([scan.partition], time: wantsLargest ? ListOffsetsRequest.newest : time)
    request.readsCommitted = true
    client.retry(request, to: .node(node)) { [self] response, error, _ in
      guard error == .none else { return client.unexpected(error, from: .listOffsets) }
      let found = response.offset(of: scan.partition)
      // A request that arrives after its client has left may still add or delete records.
      let hasChanged =
        (wantsLargest && found >= scan.offsets.upperBound)
        || expected < context.records.requestedStart(of: scan.partition)
      context.reporter.require(
        found == expected || hasChanged, "a lookup by time finds the first record",
        "\(node) has timestamp \(time) of \(scan.partition) at \(found) instead of \(expected)")
      if found == expected { context.world.cover("a record is found by its timestamp") }
      lookUp(in: scans.dropFirst(), at: node, then: next)
    }
  }

  /// After the records, which tell the outcomes of the transactions that moved offsets.
  private func fetchOffsets(_ keys: [GroupChecker.Key]) {
    guard let group = keys.first?.group else {
      context.records.finish()
      client.close()
      return done()
    }
    client.fetchOffsets(of: group, in: keys.filter { $0.group == group }.map(\.partition)) { _ in
      self.fetchOffsets(keys.filter { $0.group != group })
    }
  }
}
