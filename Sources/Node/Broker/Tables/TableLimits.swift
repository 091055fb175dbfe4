import LogFormat
import NIOCore
import RegistryCore
package import ReplicaInterface
import ReplicatedState

/// Shows how full the tables and the teams' shares of them are, and changes the limits. The caller checks access first.
package final class TableLimits: Sendable {
  /// The pairs of producers are those that are active: idle ones stay in the table until their space is needed.
  package typealias Completion = (Result<(uses: [TableUse], isLeader: Bool), BrokerError>) -> Void

  /// Teams can be as many as topics, so each table shows only its fullest shares.
  private static let shownShares = 3

  private let queues: Queues
  private let catalog: Catalog
  /// The limits that were proposed last, until that proposal is answered. A change starts from them, so that it does
  /// not undo the proposal.
  private let inFlight: NIOLoopBoundBox<StateLimits?>

  init(queues: Queues) {
    self.queues = queues
    catalog = queues.catalog
    inFlight = .makeEmptyBox(eventLoop: catalog.log.environment.eventLoop)
  }

  private var log: any ReplicatedLog { catalog.log }

  /// Only the leader knows the teams' shares, and the use of queues and files.
  package func showAsLeader(for caller: Caller, _ completion: @escaping Completion) {
    guard log.termAsLeader == nil else { return show(completion) }
    completion(.failure(catalog.gate.tailor(.notWritten(log.refusalToProduce ?? .notLeader(nil)), to: caller)))
  }

  package func show(_ completion: @escaping Completion) {
    catalog.confirmEnd { [self] unconfirmed in
      guard unconfirmed == nil, let producers = log.producers, let budget = log.stateBudget else {
        return completion(.failure(unconfirmed ?? .unconfirmed(.noLeader)))
      }
      let others = otherUses(within: budget)
      let isLeader = log.termAsLeader != nil
      let now = log.environment.time
      // It looks at every pair.
      log.environment.runBlocking { producers.protectedPairs(at: now).count }.assumeIsolated().whenComplete { pairs in
        guard let pairs = try? pairs.get() else { return completion(.failure(.unconfirmed(.shuttingDown))) }
        var tables = BoundedTable.allCases.map { table in
          var use = budget.use(of: table)
          if table == .producers { use.used = pairs }
          return use
        }
        tables += others.filter { $0.team == nil }
        let shares = Dictionary(grouping: others.filter { $0.team != nil }, by: \.table)
        for table in tables.map(\.table) {
          let fullest = shares[table, default: []].sorted {
            ($1.fullness, $0.team ?? "") < ($0.fullness, $1.team ?? "")
          }
          tables += fullest.prefix(Self.shownShares)
        }
        completion(.success((tables, isLeader)))
      }
    }
  }

  /// Returns the teams' shares, and the leader's memory for the members of groups.
  private func otherUses(within budget: StateBudget) -> [TableUse] {
    let schemas = log.committed(SchemaTable.self) ?? SchemaTable()
    let ofSchemas = schemas.bytesByTeam.filter { !$0.key.isEmpty }.map { team, bytes in
      let share = schemas.shareBytes(of: team, within: budget.limit(of: .schemas))
      return TableUse(BoundedTable.schemas.rawValue, team: team, used: bytes, limit: share)
    }
    return log.producerShares + queues.groups.coordinator.quota.uses + (queues.coordinator?.quota.uses ?? [])
      + ofSchemas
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
