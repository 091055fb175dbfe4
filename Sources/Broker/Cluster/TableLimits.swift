import LogFormat
import NIOCore
import ReplicaInterface
package import ReplicatedState

/// Shows how full the tables of producers, groups and transactions are, and changes their limits. The caller checks access first.
package final class TableLimits: Sendable {
  /// The pairs in `used` are those that are active: idle ones stay in the table until their space is needed.
  package typealias Completion = (Result<(used: StateLimits, limits: StateLimits), BrokerError>) -> Void

  private let catalog: Catalog
  /// The limits that were proposed last, until that proposal is answered. A change starts from them, so that it does
  /// not undo the proposal.
  private let inFlight: NIOLoopBoundBox<StateLimits?>

  init(catalog: Catalog) {
    self.catalog = catalog
    inFlight = .makeEmptyBox(eventLoop: catalog.log.environment.eventLoop)
  }

  private var log: any ReplicatedLog { catalog.log }

  package func show(_ completion: @escaping Completion) {
    catalog.confirmEnd { [log] unconfirmed in
      guard unconfirmed == nil, let producers = log.producers, let groups = log.groups,
        let transactions = log.transactions
      else { return completion(.failure(unconfirmed ?? .unconfirmed(.noLeader))) }
      let (limits, now) = (log.limits, log.environment.time)
      let (groupBytes, transactionBytes) = (groups.byteCount, transactions.byteCount)
      // It looks at every pair.
      log.environment.runBlocking { producers.protectedPairs(at: now).count }.assumeIsolated().whenComplete { pairs in
        guard let pairs = try? pairs.get() else { return completion(.failure(.unconfirmed(.shuttingDown))) }
        let used = StateLimits(producerPairs: pairs, groupBytes: groupBytes, transactionBytes: transactionBytes)
        completion(.success((used, limits)))
      }
    }
  }

  /// Changes the limits. A nil argument leaves its limit unchanged.
  package func set(
    producerPairs: Int?, groupBytes: Int?, transactionBytes: Int?, for caller: Caller,
    _ completion: @escaping Completion
  ) {
    catalog.confirmEnd { [self] unconfirmed in
      if let unconfirmed { return completion(.failure(unconfirmed)) }
      let present = inFlight.value ?? log.limits
      let wanted = StateLimits(
        producerPairs: producerPairs ?? present.producerPairs, groupBytes: groupBytes ?? present.groupBytes,
        transactionBytes: transactionBytes ?? present.transactionBytes)
      let before = inFlight.value
      inFlight.value = wanted
      var isSubmitting = true
      log.submit(.limits(wanted)) { [self] result in
        // One that is refused at once leaves the one before it in flight.
        if inFlight.value == wanted { inFlight.value = isSubmitting ? before : nil }
        var refusal: BrokerError?
        if case .failure(let failure) = result { refusal = catalog.gate.tailor(BrokerError(failure), to: caller) }
        catalog.gate.audit(
          "set limits to \(wanted.producerPairs) producer pairs, \(wanted.groupBytes) bytes of groups and "
            + "\(wanted.transactionBytes) bytes of transactions", by: caller, refusal: refusal?.description)
        if let refusal { completion(.failure(refusal)) } else { show(completion) }
      }
      isSubmitting = false
    }
  }
}
