import Basics
import CoreMetrics
package import LogFormat
import Logging
import NIOCore
import RegistryCore
import ReplicaInterface
import ReplicatedState
import Synchronization

/// The shell of ``RecordCheck``, for the records of every protocol.
package final class SchemaChecks: Sendable {
  private let catalog: Catalog
  private let logger: Logger
  private let throttle = Mutex(LogThrottle())

  init(catalog: Catalog, logger: Logger) {
    self.catalog = catalog
    self.logger = logger
  }

  /// Returns nil unless the topic checks its records. A schema that is only proposed counts too, because no record after it can be
  /// committed without it.
  func check(of topic: TopicName, _ settings: TopicSettings) -> RecordCheck? {
    SchemaPolicy(settings).map { policy in
      let table = catalog.log.proposed(SchemaTable.self) ?? catalog.log.committed(SchemaTable.self)
      return RecordCheck(topic: topic.rawValue, policy, table: table ?? SchemaTable(), cache: catalog.schemaCache)
    }
  }

  /// Call it on any thread.
  func apply(_ check: RecordCheck, to records: TopicRecords, of batch: TopicBatch) throws(BrokerError) {
    try report(check.violations(in: records, of: batch), of: check)
  }

  private func report(_ violations: RecordCheck.Violations?, of check: RecordCheck) throws(BrokerError) {
    guard let violations else { return }
    Counter(label: "proglog_schema_violations_total", dimensions: [("topic", check.topic)]).increment(
      by: violations.indexes.count)
    // A refusal is logged too, because librdkafka does not pass its reason on.
    let environment = catalog.log.environment
    environment.eventLoop.execute { [self] in
      guard let leftOut = throttle.withLock({ $0.admit(at: environment.now) }) else { return }
      logger.warning(
        "\(check.policy.onlyCounts ? "accepted" : "refused") a record that does not fit its schema",
        metadata: ["why": "\(violations.reason)", "left_out": "\(leftOut)"])
    }
    guard check.policy.onlyCounts else {
      throw .batch(.schemaViolations(violations.indexes, reason: violations.reason))
    }
  }

  /// Checks records that came one by one. `next` runs within this call unless schemas have to be parsed, or a record is refused.
  func apply(
    _ parts: [(check: RecordCheck, records: [TopicRecord])], for caller: Caller,
    _ next: @escaping (BrokerError?) -> Void
  ) {
    let term = catalog.log.termAsLeader
    let work: @Sendable () throws -> Void = { [self] in
      for part in parts { try report(part.check.violations(in: part.records), of: part.check) }
    }
    let finish: (Result<Void, any Error>) -> Void = { [self] result in
      switch result {
      case .success: next(nil)
      case .failure(let error as BrokerError): confirmRefusal(checkedIn: term) { next($0 ?? error) }
      case .failure(let error): next((error as? MemoryShortage).map { .memory($0) } ?? .notWritten(.shuttingDown))
      }
    }
    guard parts.contains(where: \.check.parses) else { return finish(Result(catching: work)) }
    let bytes = parts.lazy.flatMap(\.records).reduce(0) { $0 + $1.byteCount }
    catalog.gate.decompressions.run(for: caller.user, holding: bytes, work).assumeIsolated().whenComplete(finish)
  }

  /// A refusal is final for its producer, so it must not come from a node that lacks a new leader's schemas.
  ///
  /// - Parameter next: gets the error to send in its place, if any.
  package func confirmRefusal(checkedIn term: Term?, _ next: @escaping (BrokerError?) -> Void) {
    catalog.confirmEnd { [log = catalog.log] error in
      let hasLed = error == nil && term != nil && log.termAsLeader == term
      next(hasLed ? nil : .notWritten(log.refusalToProduce ?? .notReady))
    }
  }
}
