import Authorization
import LogFormat
import NIOCore
import ReplicaInterface
package import ReplicatedState

/// Lists and changes the ACLs, users and quotas in the log: access, the change itself, and the administration log.
///
/// Changes need a right to the cluster, so no team can widen its own rights.
package final class AccessAdmin: Sendable {
  package typealias Completion<Value> = (Result<Value, BrokerError>) -> Void

  package enum Part: String, Sendable {
    case acls = "ACLs"
    case users = "users in the log"
    case quotas = "quotas in the log"
  }

  /// The most filters in one request. Each may have to visit every ACL.
  package static let maximumFilters = 1000

  /// Changes of ACLs that may wait while the filters of an earlier one are evaluated.
  private static let maximumWaiting = 256

  private let catalog: Catalog
  private let longWork: LongWork
  /// nil: no filters are being evaluated.
  private let waiting: NIOLoopBoundBox<[() -> Void]?>
  private var log: any ReplicatedLog { catalog.log }
  private var gate: Gate { catalog.gate }

  init(catalog: Catalog, longWork: LongWork) {
    self.catalog = catalog
    self.longWork = longWork
    waiting = .makeEmptyBox(eventLoop: catalog.log.environment.eventLoop)
  }

  /// Goes on with the table, which has all changes that were acknowledged before, if the caller may see that part of it.
  package func read(_ part: Part, for caller: Caller, _ next: @escaping Completion<AccessTable>) {
    confirm(part, part == .quotas ? .seeQuotas : .monitorCluster, for: caller) { [gate] refusal in
      guard refusal == nil, let table = gate.accessTable else {
        return next(.failure(refusal ?? .unconfirmed(.noLeader)))
      }
      next(.success(table))
    }
  }

  /// Goes on with what explains any user's rights, if the caller may list ACLs.
  package func review(for caller: Caller, _ next: @escaping Completion<AccessReview>) {
    catalog.confirmEnd { [gate] unconfirmed in
      next(
        Result { () throws(BrokerError) in
          guard unconfirmed == nil, let table = gate.accessTable else { throw unconfirmed ?? .unconfirmed(.noLeader) }
          try gate.permit(.monitorCluster, to: caller)
          return AccessReview(gate: gate, table: table)
        })
    }
  }

  /// Adds all of the ACLs, or none.
  package func add(_ acls: [ACL], for caller: Caller, _ completion: @escaping Completion<Void>) {
    change(.acls, for: caller, completion) { _ in (acls.map { .addACL($0) }, ()) }
  }

  /// - Parameter completion: gets the ACLs that each filter removed. One that several select counts for the first.
  package func removeACLs(_ filters: [ACLFilter], for caller: Caller, _ completion: @escaping Completion<[[ACL]]>) {
    withLatestTable(.acls, for: caller, completion) { [self] table in
      guard filters.count <= Self.maximumFilters else {
        let problem = "the request has \(filters.count) filters, more than \(Self.maximumFilters)"
        return completion(.failure(.access(.invalid(problem))))
      }
      let (acls, term, maximumBytes) = (table.acls, log.termAsLeader, log.batchLimits.maximumBatchBytes)
      // Other changes of ACLs wait, so that the filters select from the table that the entry is applied to.
      waiting.value = []
      longWork.request(of: caller).compute(rows: acls.count * filters.count) {
        let removed = acls.selected(byEach: filters)
        let changes = removed.joined().map(AccessChange.removeACL)
        return (removed, changes, AccessChanges(changes).encoded().readableBytes)
      } then: { [self] removed, changes, bytes in
        let others = waiting.value ?? []
        waiting.value = nil
        if log.termAsLeader != term {
          completion(.failure(.notWritten(.notReady)))
        } else if bytes > maximumBytes, term != nil {
          // The log would refuse it too, after checking each change on the event loop.
          let refusal = AccessRefusal.entryTooLarge(changes: changes.count, maximumBytes: maximumBytes)
          completion(.failure(refuse(.access(refusal), .acls, to: caller)))
        } else {
          submit(changes, .acls, for: caller) { completion($0.map { removed }) }
        }
        // As the node's own work, the changes of different callers keep their order.
        for other in others { longWork.scheduler.later(other) }
      }
    }
  }

  /// Sets or, where one is nil, removes credentials.
  package typealias UserChange = (user: String, credentials: [ScramMechanism: ScramCredential?])

  /// - Parameter completion: gets for each user why it stays as it is: it lacks a credential that is to be removed, or may have none.
  package func changeUsers(
    _ wanted: [UserChange], for caller: Caller, _ completion: @escaping Completion<[AccessRefusal?]>
  ) {
    change(.users, for: caller, completion) { [gate] table in
      var changes: [AccessChange] = []
      let refusals = wanted.map { user, credentials -> AccessRefusal? in
        let ordered = ScramMechanism.allCases.compactMap { mechanism in credentials[mechanism].map { (mechanism, $0) } }
        for (mechanism, credential) in ordered where credential == nil && table.credential(of: user, mechanism) == nil {
          return .noCredential(user: user, mechanism)
        }
        if ordered.contains(where: { $0.1 != nil }), let refusal = gate.refusal(ofPasswordFor: user) { return refusal }
        changes += Self.removalsLast(ordered.map { .credential(user: ExactText(user), $0, $1) })
        return nil
      }
      return (changes, refusals)
    }
  }

  /// Leaves the user with exactly these credentials, so that no earlier password stays valid. Without any, it is removed.
  package func replaceUser(
    _ user: String, with credentials: [ScramMechanism: ScramCredential], for caller: Caller,
    _ completion: @escaping Completion<Void>
  ) {
    change(.users, for: caller) { (result: Result<Bool, BrokerError>) in
      completion(result.flatMap { $0 ? .success(()) : .failure(.access(.noCredential(user: user, nil))) })
    } plan: { [gate] table throws(AccessRefusal) in
      if !credentials.isEmpty, let refusal = gate.refusal(ofPasswordFor: user) { throw refusal }
      let changes = ScramMechanism.allCases.filter { credentials[$0] != nil || table.credential(of: user, $0) != nil }
        .map { AccessChange.credential(user: ExactText(user), $0, credentials[$0]) }
      return (Self.removalsLast(changes), !changes.isEmpty)
    }
  }

  /// A user that has no password in between would lose its connections.
  private static func removalsLast(_ changes: [AccessChange]) -> [AccessChange] {
    changes.filter { !$0.isRemoval } + changes.filter(\.isRemoval)
  }

  /// Sets or, where a value is nil, removes quotas: all of them, or none.
  package func changeQuotas(
    _ quotas: [(entity: QuotaEntity, key: QuotaKey, value: Double?)], onlyChecks: Bool, for caller: Caller,
    _ completion: @escaping Completion<Void>
  ) {
    let changes = AccessChanges(quotas.map { .quota($0, $1, $2) })
    change(.quotas, for: caller, completion) { table throws(AccessRefusal) in
      if onlyChecks, !table.hasSpace(for: changes) { throw .full }
      return (onlyChecks ? [] : changes.changes, ())
    }
  }

  /// - Parameter plan: sees the table with all changes that are in flight. So that its outcome is true when the caller learns it,
  ///   an entry is committed even if it has no changes.
  private func change<Outcome>(
    _ part: Part, for caller: Caller, _ completion: @escaping Completion<Outcome>,
    plan: @escaping (AccessTable) throws(AccessRefusal) -> ([AccessChange], Outcome)
  ) {
    withLatestTable(part, for: caller, completion) { [self] table in
      do throws(AccessRefusal) {
        let (changes, outcome) = try plan(table)
        submit(changes, part, for: caller) { completion($0.map { outcome }) }
      } catch { completion(.failure(.access(error))) }
    }
  }

  /// Goes on with the table that has all changes in flight, or calls `completion` with why the caller cannot change it.
  private func withLatestTable<Outcome>(
    _ part: Part, for caller: Caller, _ completion: @escaping Completion<Outcome>,
    _ next: @escaping (AccessTable) -> Void
  ) {
    func proceed() {
      if part == .acls, let count = waiting.value?.count {
        guard count < Self.maximumWaiting else {
          let reason = longWork.reportRefusal(of: caller, behind: "\(Self.maximumWaiting) changes of ACLs")
          return completion(.failure(.access(.invalid(reason))))
        }
        waiting.value?.append(proceed)
        return
      }
      guard let table = log.proposed(AccessTable.self) else { return completion(.failure(.notWritten(.notReady))) }
      next(table)
    }
    confirm(part, part == .quotas ? .changeQuotas : .administerCluster, for: caller) { refusal in
      if let refusal { completion(.failure(refusal)) } else { proceed() }
    }
  }

  private func submit(
    _ changes: [AccessChange], _ part: Part, for caller: Caller, _ completion: @escaping Completion<Void>
  ) {
    log.submit(.table(AccessChanges(changes))) { [self] result in
      if case .failure(let failure) = result {
        return completion(.failure(refuse(BrokerError(failure), part, to: caller)))
      }
      longWork.request(of: caller).compactMap(changes) { [gate] change -> Void? in
        gate.audit(change.description, by: caller, refusal: nil)
      } then: { _ in
        completion(.success(()))
      }
    }
  }

  /// - Returns: the error as the caller is told it, which is now in the administration log.
  private func refuse(_ error: BrokerError, _ part: Part, to caller: Caller) -> BrokerError {
    let error = gate.tailor(error, to: caller)
    gate.audit("change \(part.rawValue)", by: caller, refusal: error.description)
    return error
  }

  /// Waits for the leader first, because the caller's right may have been given or withdrawn a moment ago.
  private func confirm(
    _ part: Part, _ right: Right, for caller: Caller, _ next: @escaping (BrokerError?) -> Void
  ) {
    catalog.confirmEnd { [self] unconfirmed in
      if let unconfirmed { return next(unconfirmed) }
      do throws(BrokerError) { try gate.permit(right, to: caller) } catch {
        return next(error)
      }
      next(part == .acls && !gate.hasAccessRules ? .access(.securityDisabled) : nil)
    }
  }
}

extension AccessTable {
  /// An estimate for ``LongRequest``: few rows are encoded in less than 32 bytes.
  package var rows: Int { byteCount / 32 }
}
