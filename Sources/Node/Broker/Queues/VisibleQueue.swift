import Basics
package import GroupProtocols
import LogFormat
import ReplicaInterface
package import ReplicatedState

/// The part of a ``QueueReport`` that one caller may see.
package struct VisibleQueue: Sendable {
  /// The numbers of records in one partition or several.
  package struct Counts: Sendable {
    package var unfinished = 0
    package var waiting = 0
    package var locked = 0
    package var inBackoff = 0
    package var retired = 0
    package var finished: QueueProgress.Totals

    package init(_ partitions: [QueueReport.Partition]) {
      finished = QueueProgress.Totals()
      for partition in partitions {
        unfinished += partition.unfinished
        waiting += partition.waiting
        locked += partition.activity.locked
        inBackoff += partition.activity.inBackoff
        retired += partition.activity.retired
        finished.accepted &+= partition.totals.accepted
        finished.deadLetters &+= partition.totals.deadLetters
        finished.dropped &+= partition.totals.dropped
        finished.expired &+= partition.totals.expired
      }
    }
  }

  /// It has only the partitions of ``topics``.
  package let report: QueueReport
  /// They are sorted.
  package let topics: [String]
  /// nil: the caller may not see them.
  package let settings: GroupSettings?

  fileprivate init(_ whole: QueueReport, for caller: Caller, _ gate: Gate) {
    let shown = Set(whole.partitions.lazy.map(\.name.topic)).filter { gate.allows(.seeOffsets, on: $0, to: caller) }
    var report = whole
    report.partitions.removeAll { !shown.contains($0.name.topic) }
    self.report = report
    topics = shown.sorted()
    settings = gate.allows(.seeGroupSettings, on: whole.name, to: caller) ? whole.settings : nil
  }
}

/// These answers have all changes that were acknowledged before. `encode` runs on another thread if there are many rows.
extension Queues {
  /// Lists the queues that the caller may see, by name.
  package func list<Answer: Sendable>(
    as request: LongRequest, encode: @escaping @Sendable ([VisibleQueue]) -> Answer,
    completion: @escaping (Result<Answer, BrokerError>) -> Void
  ) {
    groups.confirm(for: request.caller) { [self] refusal in
      if let refusal { return completion(.failure(refusal)) }
      let rows = log.committed(QueueTable.self)?.groups.prefix(LongWork.smallRows + 1).reduce(0) {
        $0 + 1 + $1.value.partitions.count
      }
      report(on: nil, rows: rows ?? 0, as: request, { .success(encode($0)) }, completion)
    }
  }

  package func describe<Answer: Sendable>(
    _ name: String, as request: LongRequest, encode: @escaping @Sendable (VisibleQueue) -> Answer,
    completion: @escaping (Result<Answer, BrokerError>) -> Void
  ) {
    openConfirmed(name, right: .seeGroup, for: request.caller) { [self] opened in
      do throws(BrokerError) { try opened.get().requireQueue() } catch { return completion(.failure(error)) }
      report(
        on: [name], rows: log.committed(QueueTable.self)?[name]?.partitions.count ?? 0, as: request,
        { $0.first.map { .success(encode($0)) } ?? .failure(.queue(.notFound(name))) }, completion)
    }
  }

  /// Gets the settings of a group of any type, which need not exist.
  package func confirmedSettings(
    of name: String, for caller: Caller, completion: @escaping (Result<GroupSettings, BrokerError>) -> Void
  ) {
    openConfirmed(name, right: .seeGroupSettings, for: caller) { [self] opened in
      completion(opened.map { _ in settings(of: name) })
    }
  }

  /// See ``QueueHandle/jobs(limit:)``.
  package func jobs(
    of name: String, limit: Int, for caller: Caller, completion: @escaping (Result<JobList, BrokerError>) -> Void
  ) {
    openConfirmed(name, right: .seeGroup, for: caller) { opened in
      completion(Result { () throws(BrokerError) in try opened.get().jobs(limit: limit) })
    }
  }

  private func openConfirmed(
    _ name: String, right: Right, for caller: Caller, _ next: @escaping (Result<QueueHandle, BrokerError>) -> Void
  ) {
    groups.confirm(for: caller) { [self] refusal in
      if let refusal { next(.failure(refusal)) } else { open(name, right: right, for: caller, next) }
    }
  }

  /// - Parameter names: nil: all.
  private func report<Answer: Sendable>(
    on names: [String]?, rows: Int, as request: LongRequest,
    _ answer: @escaping @Sendable ([VisibleQueue]) -> Result<Answer, BrokerError>,
    _ completion: @escaping (Result<Answer, BrokerError>) -> Void
  ) {
    let (gate, caller) = (gate, request.caller)
    func take() -> Result<QueueSnapshot, BrokerError> {
      if let taken = snapshot(of: names) { return .success(taken) }
      return .failure(gate.tailor(.notWritten(log.refusalToProduce ?? .notReady), to: caller))
    }
    request.compute(rows: rows, from: take) { taken in
      taken.flatMap { snapshot in
        let shown = (names ?? snapshot.names).filter { gate.allows(.seeGroup, on: $0, to: caller) }
        return answer(shown.compactMap(snapshot.report).map { VisibleQueue($0, for: caller, gate) })
      }
    } then: {
      completion($0)
    }
  }
}
