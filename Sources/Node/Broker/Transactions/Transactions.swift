import Authorization
package import GroupProtocols
package import LogFormat
import ReplicaInterface
package import ReplicatedState

/// Transactional producers; ``TransactionPlanner`` decides. A transactional ID needs `produce` or `produce-transaction`.
package final class Transactions: Sendable {
  private let log: any ReplicatedLog
  private let gate: Gate
  private let catalog: Catalog
  private let groups: Groups

  init(log: any ReplicatedLog, gate: Gate, catalog: Catalog, groups: Groups) {
    self.log = log
    self.gate = gate
    self.catalog = catalog
    self.groups = groups
  }

  /// Gives a producer its ID and epoch, and fences the one that held the transactional ID before.
  ///
  /// - Parameters:
  ///   - name: the transactional ID; nil: the producer is only idempotent.
  ///   - current: what the producer has had so far.
  package func initProducer(
    _ name: String?, current: ProducerEpoch?, timeoutMilliseconds: Int32, for caller: Caller,
    _ completion: @escaping (Result<ProducerEpoch, BrokerError>) -> Void
  ) {
    let unused = unusedID()
    guard let name else {
      do throws(BrokerError) { try gate.permit(.produceIdempotently, to: caller) } catch {
        return completion(.failure(error))
      }
      return completion(.success(ProducerEpoch(id: unused, epoch: 0)))
    }
    let start = TransactionRequest.start(current: current, timeoutMilliseconds: timeoutMilliseconds, unusedID: unused)
    submit(start, of: name, for: caller) { completion($0.map(\.producer)) }
  }

  /// Lets the transaction write to all of the partitions, or to none.
  package func addPartitions(
    _ partitions: [PartitionName], to name: String, by producer: ProducerEpoch, for caller: Caller,
    _ completion: @escaping (PartitionErrors) -> Void
  ) {
    if let denial = denial(of: name, to: caller) { return completion(PartitionErrors(shared: denial)) }
    catalog.awaitTopics(partitions.map(\.topic)) { [self] _ in
      var (numbers, errors) = (Set<PartitionNumber>(), PartitionErrors())
      var lookup = PartitionLookup(in: catalog, to: .writeTopic, for: caller)
      for (position, wanted) in partitions.enumerated() {
        do throws(BrokerError) {
          let number = try lookup.number(of: wanted)
          // Its offsets have no holes, so it cannot have markers.
          guard number != .log else { throw .coordinator(.topicWithoutTransactions) }
          numbers.insert(number)
        } catch { errors.set(error, at: position, of: partitions.count) }
      }
      guard errors.byPosition.isEmpty else { return completion(errors.sharing(.coordinator(.notAttempted))) }
      change(.add(producer, numbers), of: name, for: caller) { completion(PartitionErrors(shared: $0)) }
    }
  }

  /// Adds the partitions of batches that are about to be appended, for a producer that does not do so itself (KIP-890). The change is in
  /// the log before the batches, so nothing waits for it. If it is refused, so are they.
  ///
  /// - Returns: why the batches should be sent again instead.
  package func include(
    _ partitions: [Partition], in name: String, by producer: ProducerEpoch, for caller: Caller
  ) -> BrokerError? {
    guard let missing = missing(partitions, from: name, of: producer), !missing.isEmpty,
      gate.allows(.useTransactionalID, on: name, to: caller)
    else { return nil }
    var refusal: BrokerError?
    log.submit(.transaction(name, .add(producer, missing))) { result in
      if case .failure(let failure) = result { refusal = BrokerError(failure) }
    }
    return refusal
  }

  /// A function of its own, so that no copy of the table outlives it. nil: the producer does not hold the ID.
  private func missing(
    _ partitions: [Partition], from name: String, of producer: ProducerEpoch
  ) -> Set<PartitionNumber>? {
    guard let session = log.proposedTransactions?.session(named: name), session.producer == producer else { return nil }
    return Set(partitions.lazy.map(\.number).filter { $0 != .log && !session.partitions.contains($0) })
  }

  /// Lets the transaction commit offsets of the group.
  package func addGroup(
    _ group: String, to name: String, by producer: ProducerEpoch, for caller: Caller,
    _ completion: @escaping (BrokerError?) -> Void
  ) {
    if let denial = denial(of: name, to: caller) { return completion(denial) }
    do throws(BrokerError) { try groups.permit(group, to: caller) } catch { return completion(error) }
    change(.add(producer, []), of: name, for: caller, completion)
  }

  /// Adds offsets that take effect when the transaction commits.
  ///
  /// - Parameter opens: whether it opens a transaction if none is open (KIP-890).
  package func commitOffsets(
    _ offsets: [(PartitionName, CommittedOffset)], of group: GroupHandle, as member: GroupMember, in name: String,
    by producer: ProducerEpoch, opens: Bool, _ completion: @escaping (PartitionErrors) -> Void
  ) {
    // Before the offsets count against the team's quota.
    if let denial = denial(of: name, to: group.caller) { return completion(PartitionErrors(shared: denial)) }
    group.commitInTransaction(offsets, as: member, completion) { admitted, done in
      change(
        opens ? .openAndMove(producer, group: group.name, admitted) : .move(producer, group: group.name, admitted),
        of: name, for: group.caller, done)
    }
  }

  package func end(
    _ name: String, by producer: ProducerEpoch, commits: Bool, for caller: Caller,
    _ completion: @escaping (BrokerError?) -> Void
  ) {
    change(.end(producer, commits: commits), of: name, for: caller, completion)
  }

  /// The same, and gives the producer the epoch of its next transaction (KIP-890).
  package func endAndAdvance(
    _ name: String, by producer: ProducerEpoch, commits: Bool, for caller: Caller,
    _ completion: @escaping (Result<ProducerEpoch, BrokerError>) -> Void
  ) {
    submit(.endAndAdvance(producer, commits: commits, unusedID: unusedID()), of: name, for: caller) {
      completion($0.map(\.producer))
    }
  }

  /// It need not be remembered: two producers with one number are less likely than a broken disk.
  private func unusedID() -> Int64 { max(1, Int64(log.environment.random() >> 1)) }

  /// Goes on when this node has all that was acknowledged before, or knows that it cannot answer.
  package func administer(for caller: Caller, _ next: @escaping (TransactionAdmin) -> Void) {
    groups.confirm(for: caller) { [catalog] in next(TransactionAdmin(catalog: catalog, caller: caller, unavailable: $0))
    }
  }

  /// The same for the producers of partitions, which any member knows.
  ///
  /// - Parameter next: gets how many producers there are, and a function that takes a snapshot of them.
  package func inspectProducers(
    for caller: Caller, _ next: @escaping (_ rows: Int, _ snapshot: @escaping () -> PartitionProducers) -> Void
  ) {
    catalog.confirmEnd { [catalog, log] unconfirmed in
      next(log.producers?.count ?? 0) {
        PartitionProducers(
          catalog: catalog.view, producers: log.producers ?? TopicProducers(), transactions: log.transactions,
          caller: caller, unconfirmed: unconfirmed ?? (log.topics == nil ? .unconfirmed(.noLeader) : nil))
      }
    }
  }

  private func change(
    _ request: TransactionRequest, of name: String, for caller: Caller, _ completion: @escaping (BrokerError?) -> Void
  ) {
    submit(request, of: name, for: caller) { result in
      if case .failure(let error) = result { completion(error) } else { completion(nil) }
    }
  }

  private func submit(
    _ request: TransactionRequest, of name: String, for caller: Caller,
    _ completion: @escaping (Result<Command.Answer, BrokerError>) -> Void
  ) {
    if let refusal = refusal(of: name, to: caller) { return completion(.failure(refusal)) }
    log.submit(.transaction(name, request)) { completion($0.mapError(BrokerError.init)) }
  }

  /// Why the caller may not use the ID; nil: it may. Kafka reports this before the denial of a group or a topic.
  package func denial(of name: String, to caller: Caller) -> BrokerError? {
    gate.allows(.useTransactionalID, on: name, to: caller) ? nil : refusal(of: name, to: caller)
  }

  private func refusal(of name: String, to caller: Caller) -> BrokerError? {
    guard !name.isEmpty else { return .coordinator(.emptyTransactionalID) }
    do throws(BrokerError) { try gate.permit(.useTransactionalID, on: name, to: caller) } catch {
      return .coordinator(.transactionalIDDenied(error))
    }
    return nil
  }
}

extension Command.Answer {
  fileprivate var producer: ProducerEpoch {
    guard case .producer(let producer) = self else { preconditionFailure("a transaction was answered with \(self)") }
    return producer
  }
}
