import Basics
package import LogFormat
import Logging
import NIOCore
import ReplicaInterface
import ReplicatedState
package import Telemetry

/// Decoded records for a topic.
package struct TopicAppend: Sendable {
  package var topic = ""
  /// nil: by the key of each record.
  package var partition: UInt32?
  package var records: [TopicRecord] = []
  package var producer: TopicProducer?
  /// The trace context of its sender, if it sent one.
  package var trace: TraceContext?

  package init() {}
}

/// Where the records of a request went.
package struct AppendedToTopic: Sendable {
  /// By the index of the partition in the topic, in that order.
  package var ranges: [(partition: UInt32, offset: Offset, count: UInt32)]
  package var isDuplicate: Bool
}

/// Appends what producers send: finds the topic, and chooses partitions for records that name none.
package final class Appender: Sendable {
  package typealias Completion = (Result<AppendedToTopic, BrokerError>) -> Void

  package let schemaChecks: SchemaChecks
  let catalog: Catalog
  private let topicAdmin: TopicAdmin

  init(catalog: Catalog, topicAdmin: TopicAdmin, logger: Logger) {
    schemaChecks = SchemaChecks(catalog: catalog, logger: logger)
    self.topicAdmin = topicAdmin
    self.catalog = catalog
  }

  /// The caller has to be permitted to produce to the topic. Both closures run on the event loop.
  ///
  /// - Parameters:
  ///   - trace: the request's, if it is being traced.
  ///   - handedOver: runs once the log has the records or has refused them: what is appended from then on comes after them.
  package func append(
    _ request: TopicAppend, by caller: Caller, trace: TraceContext?, handedOver: @escaping () -> Void = {},
    completion: @escaping Completion
  ) {
    topicAdmin.findOrCreate(request.topic, for: caller) { [self] found in
      guard case .success(let topic) = found, let check = schemaChecks.check(of: topic.name, topic.settings) else {
        hand(request, to: found, by: caller, trace, completion)
        return handedOver()
      }
      schemaChecks.apply([(check, request.records)], for: caller) { [self] error in
        hand(request, to: error.map { .failure($0) } ?? found, by: caller, trace, completion)
        handedOver()
      }
    }
  }

  private func hand(
    _ request: TopicAppend, to found: Result<CatalogTopic, BrokerError>, by caller: Caller, _ trace: TraceContext?,
    _ completion: @escaping Completion
  ) {
    do throws(BrokerError) {
      let topic = try found.get()
      if topic.name == .log {
        try appendToLog(request, trace, completion)
      } else {
        try append(request, to: topic, by: request.producer == nil ? nil : caller.user, trace, completion)
      }
    } catch {
      if let cause = RefusalCause(error) { catalog.traffic.countRefusal(on: request.topic, cause) }
      completion(.failure(error))
    }
  }

  private func append(
    _ request: TopicAppend, to topic: CatalogTopic, by user: String?, _ trace: TraceContext?,
    _ completion: @escaping Completion
  ) throws(BrokerError) {
    let (records, bytes) = (request.records.count, request.records.reduce(0) { $0 + $1.byteCount })
    let (partitions, counters) = (topic.partitions, catalog.traffic.counters(of: topic.partitions[0]))
    catalog.log.produce(try writes(of: request, to: topic, by: user), trace: trace) { result in
      let appended = result.map { AppendedToTopic($0, in: partitions) }
      switch appended {
      case .success(let appended): if !appended.isDuplicate { counters?.countAppended(records: records, bytes: bytes) }
      case .failure(let error): counters?.countRefusal(RefusalCause(error))
      }
      completion(appended.mapError { .notWritten($0) })
    }
  }

  /// As the topic's settings want them.
  private func writes(
    of request: TopicAppend, to topic: CatalogTopic, by user: String?
  ) throws(BrokerError) -> [TopicWrite] {
    try ReservedTopic.refuse(topic.name.rawValue)
    var writes = try partitioned(request, in: topic, by: user)
    try RecordRules(topic.settings, now: catalog.log.environment.time).apply(
      to: &writes, limits: catalog.batchLimits, now: catalog.log.environment.time)
    return writes
  }

  /// To the partition that the request names, or by the keys.
  private func partitioned(
    _ request: TopicAppend, in topic: CatalogTopic, by user: String?
  ) throws(BrokerError) -> [TopicWrite] {
    if let index = request.partition {
      let partition = try topic.number(at: Int(index))
      return [TopicWrite(partition: partition, records: request.records, producer: request.producer, user: user)]
    }
    let count = topic.partitions.count
    if count == 1 { return [TopicWrite(partition: topic.partitions[0], records: request.records)] }
    let withoutKey = Int(catalog.log.environment.random() % UInt64(count))
    let groups = Dictionary(grouping: request.records) { record in
      record.key?.withUnsafeReadableBytes { Partitioner.index(of: $0, among: count) } ?? withoutKey
    }
    return groups.map { TopicWrite(partition: topic.partitions[$0], records: $1) }
  }

  /// Its records have a value only, so that every client of `log.v1` can read them.
  private func appendToLog(
    _ request: TopicAppend, _ trace: TraceContext?, _ completion: @escaping Completion
  ) throws(BrokerError) {
    guard request.partition ?? 0 == 0 else { throw .valuesOnly }
    let count = UInt32(request.records.count)
    catalog.logPartition.append(try ProduceContents(request.records, of: request.producer), trace: trace) { result in
      completion(
        result.map { AppendedToTopic(ranges: [(0, $0.first.offset, count)], isDuplicate: $0.first.isDuplicate) }
          .mapError { .notWritten($0) })
    }
  }
}

extension AppendedToTopic {
  fileprivate init(_ results: [AppendResult], in partitions: Topic.Partitions) {
    let ranges = results.map { result in
      // The topic had the partition when the records were written, and partitions are never taken away.
      (partition: UInt32(partitions.sortedIndex { $0 < result.partition }), offset: result.offset, count: result.count)
    }
    self.init(
      ranges: ranges.sorted { $0.partition < $1.partition }, isDuplicate: results.contains(where: \.isDuplicate))
  }
}
