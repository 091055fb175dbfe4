import Broker
import KafkaProtocol
import LogFormat
import PlantedFaults
import ReplicaInterface
import ReplicatedState

/// Programs that read the same end of a partition, and all append on that condition. Some move a group's offset too.
final class RacingAppenders {
  /// Every append has a condition on the first, so that the group's offset moves in the order of the races.
  private static let partitions = [PartitionKey(.orders, 0), PartitionKey(.orders, 1)]
  private static let offset = GroupChecker.Key(group: "appenders", partition: PartitionKey(.prices, 0))

  private let context: ClientContext
  private let client: KafkaClient
  private var appends = 0

  init(_ context: ClientContext) {
    self.context = context
    client = KafkaClient("appenders", context, coordinated: (.group, Self.offset.group))
  }

  func start() {
    guard !context.isFinishing else { return client.close() }
    client.retry(ListOffsetsRequest(Self.partitions, time: ListOffsetsRequest.latest), to: .leader) {
      [self] response, error, _ in
      guard error == .none else { return client.unexpected(error, from: .listOffsets) }
      client.withLeader { [self] in race(at: $0, ends: Self.partitions.map(response.offset)) }
    }
  }

  private func race(at leader: String, ends: [Int64]) {
    var (remaining, winners) = (context.random(in: 2...3), 0)
    for _ in 0..<remaining {
      let node = context.oneIn(8) ? context.pick(context.world.bootstrapServers) : leader
      append(at: node, ends: ends.prefix(context.random(in: 1...2))) { [self] succeeded in
        (remaining, winners) = (remaining - 1, winners + (succeeded ? 1 : 0))
        guard remaining == 0 else { return }
        if winners == 1 { context.world.cover("one of several conditional appends wins") }
        guard context.oneIn(3) else { return context.pause(then: start) }
        client.fetchOffsets(of: Self.offset.group, in: [Self.offset.partition]) { _ in self.start() }
      }
    }
  }

  private func append(at node: String, ends: ArraySlice<Int64>, completion: @escaping (_ succeeded: Bool) -> Void) {
    appends += 1
    // To the checks, it is a transaction: its records and its offset are all there, or none is.
    let whole = SentTransaction("append \(appends)")
    whole.isCommitRequested = true
    var request = ConditionalAppend()
    let batches = zip(Self.partitions, ends).map { partition, end in
      let records = context.makeRecords(for: partition, count: context.random(in: 1...2), transaction: whole)
      for (offset, record) in zip(end..., records) { record.expectedOffset = offset }
      request.parts.append(.init(partition.name, expectedEnd: Offset(UInt64(end)), records: records.map(\.encoded)))
      return records
    }
    let commit = context.oneIn(2) ? context.groups.makeBareCommit(Self.offset, in: whole) : nil
    request.commit = commit.map {
      GroupCommit(group: Self.offset.group, offsets: [.init(Self.offset.partition.name, offset: UInt64($0))])
    }
    client.note("sends \(batches.joined().map(\.id)) to \(node) as \(whole), expecting \(ends)")
    context.world.call(node) { [request] broker, caller, answer in
      broker.conditionalAppender.append(request.plantingFaults(at: broker), by: caller, completion: answer)
    } completion: { [self] (result: Result<[Offset], BrokerError>?) in
      client.note("has for \(whole): \(result.map { "\($0)" } ?? "no answer")")
      switch result {
      case .success(let offsets):
        whole.resolve(isCommitted: true, context.reporter, because: "it was acknowledged")
        for (batch, offset) in zip(batches, offsets) { context.records.acknowledged(batch, at: Int64(offset.rawValue)) }
        if commit != nil { context.world.cover("an append moves a group's offset") }
        return completion(true)
      case nil, .failure(.notWritten(.leadershipLost)): context.world.cover("an append has an unknown outcome")
      case .failure(.unexpectedEnds), .failure(.notWritten), .failure(.unconfirmed), .failure(.coordinator):
        whole.resolve(isCommitted: false, context.reporter, because: "it was refused")
        for batch in batches { context.records.refused(batch) }
      case .failure(let error): context.reporter.fail("only documented errors", "\(whole): \(error)")
      }
      completion(false)
    }
  }
}

extension ConditionalAppend {
  /// With the planted fault, a condition that the committed records meet is not checked again.
  fileprivate func plantingFaults(at broker: Broker) -> ConditionalAppend {
    guard PlantedNodeFault.conditionOnCommitted.isPlanted else { return self }
    var request = self
    for (place, part) in parts.enumerated() {
      guard let number = try? broker.catalog.lookUp(part.partition.topic)?.number(at: part.partition.index),
        broker.catalog.table?.partition(number)?.nextOffset == part.expectedEnd
      else { continue }
      request.parts[place].expectedEnd = nil
    }
    return request
  }
}

extension PartitionKey {
  fileprivate var name: PartitionName { PartitionName(topic: topic, index: Int(index)) }
}
