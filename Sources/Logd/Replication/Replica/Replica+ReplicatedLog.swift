package import CommitLog
package import NIOCore

extension Replica: ReplicatedLog {
  package func submit(_ command: Command, completion: @escaping (Result<Command.Answer, Command.Failure>) -> Void) {
    switch command {
    case .topic(let change):
      self.change(change) { result in
        switch result {
        case .success: completion(.success(.done))
        case .failure(.refused(let refusal)): completion(.failure(.topic(refusal)))
        case .failure(.unsupported(let version)): completion(.failure(.unsupported(version)))
        case .failure(.notWritten(let error)): completion(.failure(.notWritten(error)))
        }
      }
    case .group(let name, let change):
      self.change(change, of: name) { completion($0.map { .done }.mapError { .notWritten($0) }) }
    case .transaction(let name, let request):
      transact(request, of: name) { completion($0.map { .producer($0) }.mapError { .notWritten($0) }) }
    case .version(let raise):
      raiseVersion(raise) { result in
        switch result {
        case .success: completion(.success(.done))
        case .failure(.refused(let refusal)): completion(.failure(.version(refusal)))
        case .failure(.notWritten(let error)): completion(.failure(.notWritten(error)))
        }
      }
    }
  }

  package var proposedGroups: GroupTable? { state.ledger.state?.groups }
  package var proposedTransactions: TransactionTable? { state.ledger.state?.transactions }

  package func extent(of number: PartitionNumber, _ isolation: Isolation) -> LogExtent? {
    if number == .log { return extent }
    guard let partition = topics?.partition(number) else { return nil }
    let stableEnd = isolation == .readCommitted ? transactions?.stableEnd(of: partition) : nil
    return LogExtent(start: partition.startOffset, end: stableEnd ?? partition.nextOffset)
  }

  package func cachedBatches(of partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [StoredRecords]?
  {
    guard partition == .log else {
      return readCached(partition, from: offset, maximumBytes: maximumBytes)?.map { .topic($0) }
    }
    return readCached(from: offset, maximumBytes: maximumBytes)?.compactMap { $0.count > 0 ? .log($0) : nil }
  }

  package func batches(
    of partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> EventLoopFuture<[StoredRecords]> {
    guard partition == .log else {
      return read(partition, from: offset, maximumBytes: maximumBytes).map { $0.map { .topic($0) } }
    }
    return read(from: offset, maximumBytes: maximumBytes).map { $0.compactMap { $0.count > 0 ? .log($0) : nil } }
      .flatMapErrorThrowing { if case LogError.outOfRange = $0 { [] } else { throw $0 } }
  }

  package func offset(in partition: PartitionNumber, at time: Timestamp) -> EventLoopFuture<Offset> {
    partition == .log ? offset(at: time) : offset(of: partition, at: time)
  }

  package func wait(
    for offset: Offset, in partition: PartitionNumber, _ isolation: Isolation,
    orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter {
    if partition == .log { return whenReadable(offset, orElse: giveUp, action) }
    return whenReadable(partition, offset, isolation, orElse: giveUp, action)
  }

  package func cancel(_ waiter: ReadWaiter, in partition: PartitionNumber) {
    if partition == .log { cancel(waiter) } else { cancel(waiter, of: partition) }
  }
}
