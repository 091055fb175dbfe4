import Authorization
import GroupProtocols
import KafkaProtocol
package import LogFormat
import Logging
import NIOCore
import ReplicaInterface
import ReplicatedState
import Synchronization

/// Consumer groups and their offsets. Using a group needs `consume`, deleting it `admin`, and an offset `consume` on its topic too.
///
/// A request first waits for the coordinator, and then acts through a ``GroupHandle`` or a ``GroupAdmin``. Between the two, a
/// handler drops a request whose client has left.
package final class Groups: Sendable {
  let log: any ReplicatedLog
  let gate: Gate
  let catalog: Catalog
  /// The monitor of usage takes the answers and sets the starts, from its own thread.
  let answers = Mutex(GroupStarts.Answers())
  let starts = Mutex(GroupStarts())
  private let boundCoordinator: NIOLoopBound<GroupCoordinator>

  init(
    log: any ReplicatedLog, cluster: any ClusterControl, gate: Gate, catalog: Catalog, scheduler: any StepScheduler,
    timing: GroupTiming, logger: Logger
  ) {
    self.log = log
    self.gate = gate
    self.catalog = catalog
    boundCoordinator = NIOLoopBound(
      GroupCoordinator(
        log: log, control: cluster, scheduler: scheduler, limiter: gate.limiter, memory: gate.memoryShare,
        timing: timing, logger: logger),
      eventLoop: log.environment.eventLoop)
  }

  var coordinator: GroupCoordinator { boundCoordinator.value }

  /// Call it when a client is told a partition's earliest or latest offset: see ``GroupStarts``.
  package func noteAnswer(_ offset: Offset, of partition: PartitionNumber, for caller: Caller, clientID: String) {
    guard log.termAsLeader != nil else { return }
    let client = coordinator.shortened(GroupClient(caller, id: clientID))
    answers.withLock { $0.note(offset, of: partition, for: client) }
  }

  /// Goes on when this node coordinates groups and the caller may use this one.
  ///
  /// - Parameter clientID: the name that the client gives itself.
  package func open(
    _ name: String, allowingEmptyName: Bool = false, right: Right = .useGroup, for caller: Caller,
    clientID: String,
    _ next: @escaping (Result<GroupHandle, BrokerError>) -> Void
  ) {
    guard !name.isEmpty || allowingEmptyName else { return next(.failure(.coordinator(.emptyGroupName))) }
    do throws(BrokerError) { try permit(name, to: caller, right: right) } catch { return next(.failure(error)) }
    coordinator.prepare { [self] readiness in
      if let error = error(of: readiness, for: caller) { return next(.failure(error)) }
      do throws(BrokerError) { try coordinator.checkName(name) } catch { return next(.failure(error)) }
      next(.success(GroupHandle(groups: self, name: name, caller: caller, clientID: clientID)))
    }
  }

  /// Goes on when this node has all that was acknowledged before, or knows that it cannot answer.
  ///
  /// - Parameter isConfirmed: the end of the log was confirmed after the request had arrived.
  package func administer(for caller: Caller, isConfirmed: Bool = false, _ next: @escaping (GroupAdmin) -> Void) {
    func proceed(_ refusal: BrokerError?) {
      next(GroupAdmin(groups: self, caller: caller, refusal: refusal, term: log.termAsLeader))
    }
    guard isConfirmed else { return confirm(for: caller, proceed) }
    coordinator.prepare { proceed(self.error(of: $0, for: caller)) }
  }

  /// - Parameter next: gets why this node cannot answer as the coordinator.
  func confirm(for caller: Caller, _ next: @escaping (BrokerError?) -> Void) {
    coordinator.confirm { next(self.error(of: $0, for: caller)) }
  }

  func error(of readiness: GroupCoordinator.Readiness, for caller: Caller) -> BrokerError? {
    guard readiness != .ready else { return nil }
    let cause = gate.tailor(.notWritten(log.refusalToProduce ?? .notReady), to: caller)
    return .coordinator(readiness == .loading ? .loading(cause) : .notCoordinator(cause))
  }

  func permit(_ name: String, to caller: Caller, right: Right = .useGroup) throws(BrokerError) {
    do throws(BrokerError) { try gate.permit(right, on: name, to: caller) } catch {
      throw .coordinator(.groupDenied(error))
    }
  }

  /// Call it before offsets are written, on their own or in a transaction.
  func admit(_ offsets: [PartitionNumber: CommittedOffset], of name: String, by client: GroupClient) -> BrokerError? {
    coordinator.admit(offsets, of: name, by: client).map { .coordinator(.overQuota($0.description)) }
  }

  /// - Parameters:
  ///   - operation: for the administration log; nil: the change leaves no line there.
  ///   - completion: gets why the change may not be committed.
  func submit(
    _ change: GroupChange, of name: String, for caller: Caller, auditing operation: String?,
    _ completion: @escaping (BrokerError?) -> Void
  ) {
    coordinator.submit(change, of: name) { [gate] result in
      var error: BrokerError?
      if case .failure(let failure) = result { error = gate.tailor(BrokerError(failure), to: caller) }
      if let operation { gate.audit(operation, by: caller, refusal: error?.description) }
      completion(error)
    }
  }
}
