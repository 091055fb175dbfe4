import Authorization
package import LogFormat
import Logging
import RegistryCore
package import ReplicaInterface
package import ReplicatedState

/// Creates, changes and deletes topics: access, limits, the change itself, and the administration log.
///
/// A handler first has the caller permitted, then builds a ``TopicOperation`` from the request, and has it performed.
package final class TopicAdmin: Sendable {
  package typealias Completion = (Result<Void, BrokerError>) -> Void

  /// nil: a topic that a client names first is an error.
  package let autoCreator: TopicAutoCreator?
  let catalog: Catalog
  private let log: any ReplicatedLog
  private let gate: Gate
  private let longWork: LongWork

  init(catalog: Catalog, longWork: LongWork, autoCreation: TopicAutoCreator.Settings?, logger: Logger) {
    self.catalog = catalog
    self.longWork = longWork
    log = catalog.log
    gate = catalog.gate
    autoCreator = autoCreation.map { TopicAutoCreator($0, log: catalog.log, gate: catalog.gate, logger: logger) }
  }

  // MARK: Access

  /// Where topics are created on first use, other members ask for them too, for clients whose rights they have checked.
  package func permitCreating(_ name: String, to caller: Caller) throws(BrokerError) {
    if autoCreator == nil || caller.identity?.profile != .node { try gate.permit(.createTopic, on: name, to: caller) }
  }

  // MARK: Finding topics

  /// A committed topic other than `log`, as far as this node knows. The caller checks access first.
  package func topic(named name: TopicName, for caller: Caller) throws(BrokerError) -> Topic {
    guard let table = log.topics else { throw .unconfirmed(.noLeader) }
    do throws(TopicRefusal) { return try table.requestedTopic(named: name) } catch {
      throw gate.tailor(.topic(error), to: caller)
    }
  }

  /// With the changes that are in flight. New settings must start from these, or they undo the change before them.
  package func latestSettings(of topic: Topic) -> TopicSettings {
    (log.latestTopics?.topic(topic.id) ?? topic).settings
  }

  /// The partitions that a missing topic gets from ``findOrCreate(_:for:_:)``; nil: it is not created.
  package var partitionsOnAppend: Int? {
    autoCreator.flatMap { $0.settings.createsOnAppend ? $0.settings.partitions : nil }
  }

  /// Finds the topic of a request that appends, and in development mode creates it. The caller checks access first.
  func findOrCreate(
    _ name: String, for caller: Caller, _ next: @escaping (Result<CatalogTopic, BrokerError>) -> Void
  ) {
    guard let autoCreator, autoCreator.settings.createsOnAppend else { return catalog.find(name, for: caller, next) }
    catalog.find(name, for: caller) { [catalog] found in
      guard case .failure(.topic(.unknownName(let missing, _))) = found, autoCreator.obstacle(to: missing) == nil
      else { return next(found) }
      autoCreator.create(missing, for: caller) { catalog.find(name, for: caller, next) }
    }
  }

  // MARK: Changing topics

  /// Whether the operation would succeed after those in flight. Nothing is changed or logged.
  package func validate(_ operation: TopicOperation) throws(BrokerError) {
    if let table = log.latestTopics { try operation.check(in: table, gate, log.batchLimits) }
  }

  /// Refuses to begin a check of content against a schema that cannot be checked. `completion` runs within this call
  /// unless schemas have to be parsed.
  package func reviewSchemas(of operation: TopicOperation, for caller: Caller, completion: @escaping Completion) {
    guard let (check, before) = log.latestTopics.flatMap(operation.newContentCheck),
      let schemas = log.proposed(SchemaTable.self) ?? log.committed(SchemaTable.self), check.hasSubjects(in: schemas)
    else { return completion(.success(())) }
    longWork.request(of: caller).compute(rows: .max) { [cache = catalog.schemaCache] in
      check.obstacle(in: schemas, cache: cache)
    } then: { [self] obstacle in
      if let obstacle { return completion(.failure(.invalid(obstacle))) }
      // The operation has all settings, so it would undo a change that came in between.
      guard before.map({ latestSettings(of: $0) == $0.settings }) ?? true else {
        return completion(.failure(.invalid("the topic's settings changed while its schemas were read: try again")))
      }
      completion(.success(()))
    }
  }

  /// `completion` runs when the change is committed. The caller checks access first.
  package func perform(_ operation: TopicOperation, for caller: Caller, completion: @escaping Completion) {
    reviewSchemas(of: operation, for: caller) { [self] review in
      if case .failure(let refusal) = review { return finish(operation.text, caller, refusal, completion) }
      submit(operation, for: caller, completion: completion)
    }
  }

  private func submit(_ operation: TopicOperation, for caller: Caller, completion: @escaping Completion) {
    do throws(BrokerError) {
      if let table = log.latestTopics { try operation.checkLimits(in: table, gate, log.batchLimits) }
    } catch {
      return finish(operation.text, caller, error, completion)
    }
    log.submit(.topic(log.latestTopics.map(operation.change(after:)) ?? operation.change)) { [self] result in
      switch result {
      case .success: finish(operation.text, caller, nil, completion)
      case .failure(let failure):
        finish(operation.text, caller, gate.tailor(BrokerError(failure), to: caller), completion)
      }
    }
  }

  package func checkDeletable(_ name: TopicName) throws(TopicRefusal) {
    guard name != .log else { throw .reserved }
  }

  /// Succeeds also if there is no such topic, so that a deletion can be repeated. The caller checks access first.
  ///
  /// - Parameters:
  ///   - id: the caller's right is to the name, so this may only narrow it.
  ///   - completion: gets whether the topic can be restored.
  package func deleteIfPresent(
    _ name: TopicName, id: TopicID?, for caller: Caller, completion: @escaping (Result<Bool, BrokerError>) -> Void
  ) {
    catalog.confirmEnd { [self] unconfirmed in
      if let unconfirmed {
        return finish(TopicOperation.deletionText(name), caller, unconfirmed) { completion($0.map { false }) }
      }
      // Nothing happens, so the administration log says nothing.
      guard let topic = log.topics?.topic(named: name), id ?? topic.id == topic.id else {
        return completion(.success(id.map(isRestorable) ?? false))
      }
      perform(.delete(topic), for: caller) { completion($0.map { self.isRestorable(topic.id) }) }
    }
  }

  // MARK: Deleting records

  /// The offsets before which records can be deleted; nil for `log` and for compacted topics, whose records cannot.
  package func deletableExtent(of partition: Partition) -> LogExtent? {
    guard let table = log.topics, let found = table.partition(partition.number),
      table.topic(of: partition.number)?.settings.cleanup != .compact
    else { return nil }
    return LogExtent(start: found.startOffset, end: found.nextOffset)
  }

  /// The caller checks access first.
  ///
  /// - Parameter starts: each within the partition's ``deletableExtent(of:)``, or its end.
  package func deleteRecords(
    before starts: [PartitionNumber: Offset], for caller: Caller, completion: @escaping Completion
  ) {
    let names = log.topics?.names(of: starts.keys).map(\.topic.rawValue) ?? []
    let operation = TopicOperation(
      change: .moveStarts(log: Offset(0), index: LogIndex(0), partitions: starts),
      text: "delete records of \(names.joined(separator: ", "))")
    perform(operation, for: caller, completion: completion)
  }

  func finish(_ operation: String, _ caller: Caller, _ refusal: BrokerError?, _ completion: Completion) {
    gate.audit(operation, by: caller, refusal: refusal?.description)
    completion(refusal.map { .failure($0) } ?? .success(()))
  }
}
