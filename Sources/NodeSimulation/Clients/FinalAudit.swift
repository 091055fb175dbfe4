import KafkaProtocol

/// Reads every partition at every node, and every group's offsets, after all other clients have closed.
final class FinalAudit {
  private let context: ClientContext
  private let client: KafkaClient
  private let done: () -> Void

  init(_ context: ClientContext, done: @escaping () -> Void) {
    (self.context, self.done) = (context, done)
    client = KafkaClient("audit", context, coordinated: (.group, "audit"))
  }

  func start() { read(at: context.world.bootstrapServers[...]) }

  private func read(at nodes: ArraySlice<String>) {
    guard let node = nodes.first else { return fetchOffsets(context.groups.keys) }
    let records = context.records
    let knownEnds = records.partitions.map(records.knownEnd)
    let address = { node }
    client.scan(records.partitions, at: address) { [self] scans in
      for (scan, knownEnd) in zip(scans, knownEnds) {
        context.reporter.require(
          scan.offsets.upperBound >= knownEnd, "no record is lost",
          "\(scan.partition) ends at \(scan.offsets.upperBound) on \(node), and had reached \(knownEnd)")
        records.starts(scan.partition, at: scan.offsets.lowerBound)
        for fetched in scan.reads { records.read(fetched, of: scan.partition, readsCommitted: true) }
        records.audit(scan.partition, offsets: scan.offsets, present: Set(scan.reads.flatMap(\.entries).map(\.offset)))
      }
      read(at: nodes.dropFirst())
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
