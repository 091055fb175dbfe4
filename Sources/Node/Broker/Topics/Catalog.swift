package import LogFormat
import RegistryCore
package import ReplicaInterface
package import ReplicatedState

extension CatalogTopic {
  /// - Parameter index: as users count: from 0 in each topic.
  package func number(at index: Int) throws(BrokerError) -> PartitionNumber {
    guard partitions.indices.contains(index) else {
      throw .unknownPartition(index, topic: name, count: partitions.count)
    }
    return partitions[index]
  }
}

/// Finds the topics and partitions that requests name. A topic is only called missing when this node has all that the leader
/// had, for it may have been created a moment ago.
package final class Catalog: Sendable {
  let log: any ReplicatedLog
  let gate: Gate
  let schemaCache: SchemaCache
  package let traffic: TopicTraffic

  init(log: any ReplicatedLog, gate: Gate) {
    self.log = log
    self.gate = gate
    schemaCache = SchemaCache(share: gate.memoryShare.of)
    traffic = TopicTraffic(log: log)
    gate.observeRefusals(traffic.countRefusal)
  }

  package var batchLimits: ProducerBatch.Limits { log.batchLimits }

  /// All committed topics but `log`; nil until this node knows them.
  package var table: TopicTable? { log.topics }

  // MARK: Waiting for the leader

  var confirmation: Confirmation { Confirmation(log: log) }

  /// Goes on once this node has all that was acknowledged before, or with why it has not.
  package func confirmEnd(_ next: @escaping (BrokerError?) -> Void) {
    log.confirmEnd { [log] result in
      if case .failure(let error) = result { return next(.unconfirmed(error)) }
      next(log.topics == nil ? .unconfirmed(.noLeader) : nil)
    }
  }

  /// Goes on once a leader can read all that it has acknowledged itself, or has found its disk too slow for that.
  package func awaitOwnWrites(_ next: @escaping () -> Void) {
    if log.termAsLeader == nil { next() } else { log.awaitCommitted { _ in next() } }
  }

  /// Goes on once this node knows whether these topics exist.
  ///
  /// - Parameter next: gets why a topic that is missing here may exist all the same.
  package func awaitTopics(_ names: [String], _ next: @escaping (BrokerError?) -> Void) {
    // Some callers repeat a name for each of its partitions.
    let areKnown = names.indices.allSatisfy { ($0 > 0 && names[$0] == names[$0 - 1]) || lookUp(names[$0]) != nil }
    if areKnown { next(nil) } else { confirmEnd(next) }
  }

  // MARK: Topics

  /// All topics but `log`, with all that was acknowledged before the call, for work off the event loop.
  package func snapshot(_ next: @escaping (Result<(TopicTable, TransactionTable), BrokerError>) -> Void) {
    confirmEnd { [log] unconfirmed in
      guard unconfirmed == nil, let topics = log.topics, let transactions = log.transactions else {
        return next(.failure(unconfirmed ?? .unconfirmed(.noLeader)))
      }
      next(.success((topics, transactions)))
    }
  }

  /// As far as this node knows, and without a check of access.
  package func lookUp(_ name: String) -> CatalogTopic? {
    (log.topics ?? TopicTable()).catalogTopic(named: name)
  }

  /// The caller checks access first.
  package func find(_ name: String, for caller: Caller, _ next: @escaping (Result<CatalogTopic, BrokerError>) -> Void) {
    if let topic = lookUp(name) { return next(.success(topic)) }
    do throws(TopicNameError) { _ = try TopicName(name) } catch { return next(.failure(.invalidName(error))) }
    confirmation.confirm(for: caller) { [self] unconfirmed in
      next(unconfirmed.map { .failure($0) } ?? confirmedTopic(name, for: caller))
    }
  }

  private func confirmedTopic(_ name: String, for caller: Caller) -> Result<CatalogTopic, BrokerError> {
    if let topic = lookUp(name) { return .success(topic) }
    let parsed: TopicName
    do throws(TopicNameError) { parsed = try TopicName(name) } catch { return .failure(.invalidName(error)) }
    do throws(TopicRefusal) {
      return .success(CatalogTopic(try (log.topics ?? TopicTable()).requestedTopic(named: parsed)))
    } catch { return .failure(gate.tailor(.topic(error), to: caller)) }
  }

  // MARK: Partitions

  /// The one partition of topic `log`, without a check of access.
  package var logPartition: Partition { partition(.log) }

  /// Without a check of access.
  package func partition(_ number: PartitionNumber, _ isolation: Isolation = .readCommitted) -> Partition {
    Partition(log: log, traffic: traffic, number: number, isolation: isolation)
  }

  /// A partition that the caller may read.
  ///
  /// - Parameter isAdmitted: the right was checked and counted when the request came.
  package func findPartition(
    _ index: Int, of topic: String, for caller: Caller, isAdmitted: Bool = false,
    _ next: @escaping (Result<Partition, BrokerError>) -> Void
  ) {
    let wouldServe =
      (log.topics ?? TopicTable()).number(of: index, in: topic) != nil && gate.allows(.readTopic, on: topic, to: caller)
    func judge(_ unconfirmed: BrokerError?) {
      next(
        Result { () throws(BrokerError) in
          if let unconfirmed { throw unconfirmed }
          if isAdmitted {
            try gate.permitAgain(.readTopic, on: topic, to: caller)
          } else {
            try gate.permit(.readTopic, on: topic, to: caller)
          }
          return partition(try confirmedTopic(topic, for: caller).get().number(at: index))
        })
    }
    if confirmation.isNeedless(ifServed: wouldServe) { judge(nil) } else { confirmation.confirm(for: caller, judge) }
  }

  /// A partition that the caller may use in that way, for requests that name many. Call ``awaitTopics(_:_:)`` first.
  ///
  /// - Parameter unconfirmed: from that call; it is thrown for a partition that is missing.
  package func partition(
    _ index: Int, of topic: String, _ isolation: Isolation = .readUncommitted, to right: Right,
    for caller: Caller, unconfirmed: BrokerError? = nil
  ) throws(BrokerError) -> Partition {
    try gate.permit(right, on: topic, to: caller)
    if let number = (log.topics ?? TopicTable()).number(of: index, in: topic) { return partition(number, isolation) }
    throw unconfirmed ?? view.absence(of: index, in: topic)
  }
}

extension Catalog {
  /// The mirror that alone may write to the topic.
  package func mirror(of topic: CatalogTopic) -> String? { log.committed(MirrorTable.self)?.owner(of: topic.listedID) }
}
