import GroupProtocols
package import LogFormat
import NIOCore
import ReplicaInterface
package import ReplicatedState

/// Serves the copiers of mirrors. The caller checks access first.
package final class MirrorAdmin: Sendable {
  package typealias Completion = (Result<Void, BrokerError>) -> Void

  /// A mirror as the leader knows it.
  package struct Standing: Sendable {
    /// nil: no copier has reported to this leader.
    package var report: MirrorReport?
    /// The time of the report, or else the time when this leader first saw the mirror.
    package var time: Timestamp
  }

  private static let maximumProblemBytes = 1024
  /// The number of known mirrors at which one without a topic can no longer report. Nothing in the log bounds those.
  private static let maximumMirrors = 32

  private let catalog: Catalog
  private let groups: Groups
  private let queues: Queues
  private let known: NIOLoopBoundBox<[String: Standing]?>

  init(catalog: Catalog, groups: Groups, queues: Queues) {
    (self.catalog, self.groups, self.queues) = (catalog, groups, queues)
    known = .makeEmptyBox(eventLoop: catalog.log.environment.eventLoop)
  }

  private var log: any ReplicatedLog { catalog.log }
  private var mirrors: MirrorTable? { log.committed(MirrorTable.self) }

  // MARK: Reading

  package func describe(
    _ mirror: String, withOffsets: Bool, for caller: Caller,
    _ completion: @escaping (Result<(MirrorView, report: (MirrorReport, age: Duration)?), BrokerError>) -> Void
  ) {
    confirm(for: caller) { [self] refusal in
      guard refusal == nil, let mirrors, let topics = log.topics else {
        return completion(.failure(refusal ?? .unconfirmed(.noLeader)))
      }
      let (groups, entryBytes) = (withOffsets ? log.groups : nil, log.batchLimits.maximumCopyBytes)
      let recordBytes = log.batchLimits.maximumExpandedRecordBytes
      let queues = log.committed(QueueTable.self)
      let report = known.value?[mirror].flatMap { standing in
        standing.report.map {
          ($0, Duration.microseconds(log.environment.time.microseconds - standing.time.microseconds))
        }
      }
      log.environment.runBlocking {
        var view = MirrorView(of: mirror, mirrors, topics, groups, entryBytes: entryBytes)
        view.maximumRecordBytes = recordBytes
        if let queues { view.queueStarts = withOffsets ? view.starts(of: queues, topics) : [] }
        return view
      }.assumeIsolated().whenComplete { view in
        completion(view.map { ($0, report) }.mapError { _ in .unconfirmed(.shuttingDown) })
      }
    }
  }

  /// Returns the standing of each mirror that has a topic or a recent report. The result is empty unless this node leads.
  package func standings() -> [String: Standing] {
    var standings: [String: Standing] = [:]
    if log.termAsLeader != nil, let mirrors, let topics = log.topics {
      standings = (known.value ?? [:]).filter { $1.report != nil && !isStale($1) }
      let unknown = Standing(time: log.environment.time)
      // A mirror whose topics are all promoted needs no copier, so its silence is not reported.
      for (id, topic) in mirrors.topics where !topic.isPromoted && topics.topic(id) != nil {
        standings[topic.source.mirror] = known.value?[topic.source.mirror] ?? unknown
      }
    }
    known.value = standings
    return standings
  }

  /// Copiers report every few seconds.
  private func isStale(_ standing: Standing) -> Bool { standing.time.advanced(by: .seconds(60)) < log.environment.time }

  // MARK: Changing

  package func report(_ report: MirrorReport, of mirror: String, for caller: Caller, _ completion: @escaping Completion)
  {
    confirm(for: caller) { [self] refusal in
      if let refusal { return completion(.failure(refusal)) }
      // If all topics of a mirror are refused, only its report can say why.
      if mirrors?.topics.values.contains(where: { $0.source.mirror == mirror }) == true
        || MirrorSource.problem(ofName: mirror) == nil
          && standings().count(where: { $0.key != mirror }) < Self.maximumMirrors
      {
        var report = report
        report.problem = report.problem.map {
          String(decoding: $0.utf8.prefix(Self.maximumProblemBytes), as: UTF8.self)
        }
        known.value = (known.value ?? [:]).merging([mirror: Standing(report: report, time: log.environment.time)]) {
          $1
        }
      }
      completion(.success(()))
    }
  }

  /// - Parameter configs: by Kafka's names.
  package func declare(
    _ topic: String, partitions: Int, configs: [String: String], source: MirrorSource, validatesOnly: Bool,
    for caller: Caller, _ completion: @escaping Completion
  ) {
    var settings = TopicSettings()
    let name: TopicName
    do {
      name = try TopicName(topic)
      for (key, value) in configs.sorted(by: { $0.key < $1.key }) {
        try TopicConfigs.keep(key, as: value, in: &settings)
      }
    } catch { return completion(.failure(.mirror(.invalid("\(error)")))) }
    // The copy has had no retention of its own. The jobs that the source has finished count as skipped here, and stay.
    settings = settings.succeeding(nil)
    let request = MirrorRequest.declare(
      name, partitions: partitions, settings, source, unusedID: log.environment.randomTopicID())
    confirm(for: caller) { [self, settings] refusal in
      if let refusal { return completion(.failure(refusal)) }
      if let reserved = ReservedTopic(name.rawValue), catalog.lookUp(name.rawValue) == nil {
        return completion(.failure(.mirror(.invalid(reserved.description))))
      }
      guard validatesOnly else {
        let present = log.topics?.topic(named: name)
        let isChanged = present?.partitions.count != partitions || present?.settings != settings
        let operation = isChanged ? "mirror topic \(name) with \(partitions) partitions from \(source.address)" : nil
        return submit(request, of: source.mirror, auditing: operation, for: caller, completion)
      }
      guard let mirrors, let topics = log.topics else {
        return completion(.failure(.unconfirmed(.noLeader)))
      }
      do throws(MirrorRefusal) {
        _ = try mirrors.changes(
          declaring: name, partitions, settings, source, log.environment.randomTopicID(), in: topics)
      } catch { return completion(.failure(.mirror(error))) }
      completion(.success(()))
    }
  }

  /// - Parameter decode: runs on a thread that may take its time.
  package func copy(
    for caller: Caller, decoding decode: @escaping @Sendable () throws -> (mirror: String, copies: [PartitionCopy]),
    _ completion: @escaping Completion
  ) {
    if let refusal = log.refusalToProduce {
      return completion(.failure(catalog.gate.tailor(.notWritten(refusal), to: caller)))
    }
    log.environment.runBlocking {
      let request = try decode()
      return (request.mirror, try request.copies.map { try $0.validated() })
    }.assumeIsolated().whenComplete { [self] decoded in
      switch decoded {
      case .failure(let refusal as MirrorRefusal): completion(.failure(.mirror(refusal)))
      case .failure: completion(.failure(.notWritten(.shuttingDown)))
      case .success(let (mirror, copies)):
        let counts = copies.map { copy in
          (copy.partition, records: copy.batches.reduce(0) { $0 + Int($1.count) }, bytes: copy.byteCount)
        }
        submit(.copy(copies), of: mirror, auditing: nil, for: caller) { [self] result in
          if case .success = result { count(counts) }
          completion(result)
        }
      }
    }
  }

  private func count(_ counts: [(MirroredPartitionID, records: Int, bytes: Int)]) {
    for (partition, records, bytes) in counts where records > 0 {
      guard let topic = log.topics?.topic(partition.topic) else { continue }
      catalog.traffic.counters(of: topic.partitions[0])?.countAppended(records: records, bytes: bytes)
    }
  }

  /// - Parameter ends: of the topics that are promoted with these offsets; nil: none is.
  package func copy(
    _ offsets: [MirroredOffset], of mirror: String, promoting ends: [TopicID: [Offset]]?, for caller: Caller,
    _ completion: @escaping Completion
  ) {
    groups.confirm(for: caller) { [self] unavailable in
      if let unavailable { return completion(.failure(unavailable)) }
      // The set keeps the first spelling of each name.
      let wanted = Set(Set(offsets.map(\.group)).filter(takesOffsets).map { ExactText($0) })
      let offsets = offsets.filter { wanted.contains(ExactText($0.group)) }
      guard let ends else { return submit(.offsets(offsets), of: mirror, auditing: nil, for: caller, completion) }
      let names = ends.keys.compactMap { log.topics?.topic($0)?.name.rawValue }.sorted().joined(separator: ", ")
      submit(.promote(ends: ends, offsets), of: mirror, auditing: "promote topics \(names)", for: caller, completion)
    }
  }

  /// Moves the starts of queues to those of the source's share groups.
  ///
  /// - Parameter completion: gets the queues that were refused, with the reasons. They do not hold up the others.
  package func copy(
    queueStarts: [MirroredOffset], of mirror: String, for caller: Caller,
    _ completion: @escaping (Result<[String: String], BrokerError>) -> Void
  ) {
    confirm(for: caller) { [self] refusal in
      if let refusal { return completion(.failure(refusal)) }
      let wanted: [ExactText: QueueHandle.Starts]
      do throws(BrokerError) { wanted = try byQueue(queueStarts, of: mirror) } catch {
        return completion(.failure(error))
      }
      var (refusals, failure, remaining) = ([String: String](), BrokerError?.none, wanted.count)
      func finish(_ name: String, _ error: BrokerError?) {
        if case .queue(let refusal)? = error {
          refusals[name] = refusal.description
        } else {
          failure = failure ?? error
        }
        remaining -= 1
        if remaining == 0 { completion(failure.map { .failure($0) } ?? .success(refusals)) }
      }
      if wanted.isEmpty { return completion(.success([:])) }
      for (name, starts) in wanted.sorted(by: { $0.key < $1.key }) {
        queues.open(name.text, right: nil, for: caller) { opened in
          switch opened {
          case .success(let queue): queue.copy(starts) { finish(name.text, $0) }
          case .failure(let error): finish(name.text, error)
          }
        }
      }
    }
  }

  private func byQueue(
    _ starts: [MirroredOffset], of mirror: String
  ) throws(BrokerError) -> [ExactText: QueueHandle.Starts] {
    guard let mirrors, let topics = log.topics else { throw .unconfirmed(.noLeader) }
    var found: [ExactText: QueueHandle.Starts] = [:]
    for start in starts {
      do throws(MirrorRefusal) {
        let (number, offset) = try mirrors.position(of: start, from: mirror, in: topics)
        found[ExactText(start.group), default: [:]][number] = offset
      } catch { throw .mirror(error) }
      guard found.count <= MirroredOffset.maximumQueues else {
        throw .mirror(.invalid("the request has too many queues: name at most \(MirroredOffset.maximumQueues) at once"))
      }
    }
    return found
  }

  /// A group that cannot is left out, so that it does not hold up the others.
  private func takesOffsets(_ group: String) -> Bool {
    do throws(BrokerError) { try groups.coordinator.checkName(group) } catch { return false }
    // Members here would jump over records at their next rebalance.
    return groups.coordinator.group(named: group)?.members.isEmpty ?? true
  }

  private func submit(
    _ request: MirrorRequest, of mirror: String, auditing operation: String?, for caller: Caller,
    _ completion: @escaping Completion
  ) {
    log.submit(.table(MirrorTableCommand(mirror, request))) { [gate = catalog.gate] result in
      let result = result.map { _ in }.mapError { gate.tailor(BrokerError($0), to: caller) }
      if let operation {
        let refusal: String? = if case .failure(let error) = result { error.description } else { nil }
        gate.audit(operation, by: caller, refusal: refusal)
      }
      completion(result)
    }
  }

  /// Goes on when this node leads, and has all that was acknowledged before.
  private func confirm(for caller: Caller, _ next: @escaping (BrokerError?) -> Void) {
    if log.termAsLeader == nil, let refusal = log.refusalToProduce {
      return next(catalog.gate.tailor(.notWritten(refusal), to: caller))
    }
    catalog.confirmEnd(next)
  }
}
