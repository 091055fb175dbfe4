import Authorization
package import CommitLog
import ReplicaInterface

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
    // It need not be remembered: two producers with one number are less likely than a broken disk.
    let unused = max(1, Int64(log.environment.random() >> 1))
    guard let name else { return completion(.success(ProducerEpoch(id: unused, epoch: 0))) }
    let start = TransactionRequest.start(current: current, timeoutMilliseconds: timeoutMilliseconds, unusedID: unused)
    submit(start, of: name, for: caller) { result in
      completion(
        result.map { answer in
          guard case .producer(let producer) = answer else {
            preconditionFailure("the start of a producer was answered with \(answer)")
          }
          return producer
        })
    }
  }

  /// Lets the transaction write to all of the partitions, or to none.
  package func addPartitions(
    _ partitions: [PartitionName], to name: String, by producer: ProducerEpoch, for caller: Caller,
    _ completion: @escaping (PartitionErrors) -> Void
  ) {
    catalog.awaitTopics(partitions.map(\.topic)) { [self] _ in
      var (numbers, errors) = (Set<PartitionNumber>(), PartitionErrors())
      for (position, wanted) in partitions.enumerated() {
        do throws(BrokerError) {
          let number = try catalog.partition(wanted.index, of: wanted.topic, to: .produce, for: caller).number
          // Its offsets have no holes, so it cannot have markers.
          guard number != .log else { throw .coordinator(.topicWithoutTransactions) }
          numbers.insert(number)
        } catch { errors.byPosition[position] = error }
      }
      guard errors.byPosition.isEmpty else { return completion(errors.sharing(.coordinator(.notAttempted))) }
      change(.add(producer, numbers), of: name, for: caller) { completion(PartitionErrors(shared: $0)) }
    }
  }

  /// Lets the transaction commit offsets of the group.
  package func addGroup(
    _ group: String, to name: String, by producer: ProducerEpoch, for caller: Caller,
    _ completion: @escaping (BrokerError?) -> Void
  ) {
    do throws(BrokerError) { try groups.permit(group, to: caller) } catch { return completion(error) }
    change(.add(producer, []), of: name, for: caller, completion)
  }

  /// Adds offsets that take effect when the transaction commits.
  package func commitOffsets(
    _ offsets: [(PartitionName, CommittedOffset)], of group: GroupHandle, as member: GroupMember, in name: String,
    by producer: ProducerEpoch, _ completion: @escaping (PartitionErrors) -> Void
  ) {
    // Before the offsets count against the team's quota.
    if !gate.allows(.produce, on: .transactionalID(name), to: group.caller),
      let refusal = refusal(of: name, to: group.caller)
    {
      return completion(PartitionErrors(shared: refusal))
    }
    group.commitInTransaction(offsets, as: member, completion) { admitted, done in
      change(.move(producer, group: group.name, admitted), of: name, for: group.caller, done)
    }
  }

  package func end(
    _ name: String, by producer: ProducerEpoch, commits: Bool, for caller: Caller,
    _ completion: @escaping (BrokerError?) -> Void
  ) {
    change(.end(producer, commits: commits), of: name, for: caller, completion)
  }

  /// Goes on when this node has all that was acknowledged before, or knows that it cannot answer.
  package func administer(for caller: Caller, _ next: @escaping (TransactionAdmin) -> Void) {
    groups.confirm(for: caller) { [catalog] in next(TransactionAdmin(catalog: catalog, caller: caller, unavailable: $0))
    }
  }

  /// The same for the producers of partitions, which any member knows.
  package func inspectProducers(for caller: Caller, _ next: @escaping (inout PartitionProducers) -> Void) {
    catalog.confirmEnd { [catalog] unconfirmed in
      var producers = PartitionProducers(catalog: catalog, caller: caller, unconfirmed: unconfirmed)
      next(&producers)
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

  private func refusal(of name: String, to caller: Caller) -> BrokerError? {
    guard !name.isEmpty else { return .coordinator(.emptyTransactionalID) }
    do throws(BrokerError) { try gate.permit(.produce, on: .transactionalID(name), to: caller) } catch {
      return .coordinator(.transactionalIDDenied(error))
    }
    return nil
  }
}
