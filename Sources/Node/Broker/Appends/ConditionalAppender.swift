import Authorization
package import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Carries out a ``ConditionalAppend``: access, quotas, the rules of each topic and of the group, then one command.
package final class ConditionalAppender: Sendable {
  /// For each part of the request, in its order: the offset of its first record, which was its end.
  package typealias Completion = (Result<[Offset], BrokerError>) -> Void
  /// Puts a checked write into the log.
  typealias Submit = (ConditionalWrite, _ done: @escaping (Result<Command.Answer, BrokerError>) -> Void) -> Void
  private typealias Topics = [String: CatalogTopic]

  private let catalog: Catalog
  private let topicAdmin: TopicAdmin
  private let groups: Groups
  private let appender: Appender

  init(catalog: Catalog, topicAdmin: TopicAdmin, groups: Groups, appender: Appender) {
    self.catalog = catalog
    self.topicAdmin = topicAdmin
    self.groups = groups
    self.appender = appender
  }

  private var log: any ReplicatedLog { catalog.log }
  private var gate: Gate { catalog.gate }

  /// Checks access itself. `completion` runs when the append is committed or refused, and the caller has waited as long as its
  /// quota requires. Only after ``ProduceError/leadershipLost`` may a failed append be in the log.
  package func append(_ request: ConditionalAppend, by caller: Caller, completion: @escaping Completion) {
    append(request, by: caller, completion: completion) { [log] write, done in
      log.submit(.append(write)) { done($0.mapError { BrokerError($0) }) }
    }
  }

  func append(
    _ request: ConditionalAppend, by caller: Caller, completion: @escaping Completion, using submitter: @escaping Submit
  ) {
    if let problem = request.problem { return completion(.failure(.invalid(problem))) }
    let loads = Load.byTopic(of: request)
    let wait: TimeAmount
    do throws(BrokerError) { wait = try admit(loads, from: caller) } catch { return completion(.failure(error)) }
    let finish: Completion = { [self] result in
      count(result, of: loads)
      let result = result.mapError { gate.tailor($0, to: caller) }
      guard wait > .zero else { return completion(result) }
      log.environment.eventLoop.assumeIsolated().scheduleTask(in: wait) { completion(result) }
    }
    find(loads[...], for: caller, found: [:]) { [self] found in
      let checks = ((try? found.get()) ?? [:]).compactMapValues {
        appender.schemaChecks.check(of: $0.name, $0.settings)
      }
      let checked = request.parts.compactMap { part in checks[part.partition.topic].map { ($0, part.records) } }
      appender.schemaChecks.apply(checked, for: caller) { [self] refusal in
        if let refusal { return finish(.failure(refusal)) }
        do throws(BrokerError) { try write(request, to: found.get(), by: caller, submitter, finish) } catch {
          finish(.failure(error))
        }
      }
    }
  }

  /// The number of records and bytes that a request appends to one topic.
  private struct Load {
    var topic: String
    /// 0: the topic has only conditions.
    var records = 0
    var bytes = 0

    static func byTopic(of request: ConditionalAppend) -> [Load] {
      var loads: [String: Load] = [:]
      for part in request.parts {
        let topic = part.partition.topic
        loads[topic, default: Load(topic: topic)].records += part.records.count
        loads[topic]?.bytes += part.records.reduce(0) { $0 + $1.byteCount }
      }
      return loads.values.sorted { $0.topic < $1.topic }
    }
  }

  /// - Returns: how long the answer has to wait.
  private func admit(_ loads: [Load], from caller: Caller) throws(BrokerError) -> TimeAmount {
    for load in loads {
      // A condition shows a partition's end, which both its readers and its writers see anyway.
      let isWriter = load.records > 0 || gate.allows(.writeTopic, on: load.topic, to: caller)
      try gate.permit(isWriter ? .writeTopic : .readTopic, on: load.topic, to: caller)
    }
    return try appender.charge(
      loads.compactMap { $0.records > 0 ? ($0.topic, $0.bytes + $0.records * TopicRecord.overheadBytes) : nil },
      to: caller)
  }

  private func find(
    _ loads: ArraySlice<Load>, for caller: Caller, found: Topics,
    _ next: @escaping (Result<Topics, BrokerError>) -> Void
  ) {
    var (rest, found) = (loads, found)
    while let load = rest.popFirst() {
      found[load.topic] = catalog.lookUp(load.topic)
      guard found[load.topic] == nil else { continue }
      let resume: (Result<CatalogTopic, BrokerError>) -> Void = { [self, rest, found] result in
        switch result {
        case .success(let topic): find(rest, for: caller, found: found.merging([load.topic: topic]) { $1 }, next)
        case .failure(let error): next(.failure(error))
        }
      }
      return load.records > 0
        ? topicAdmin.findOrCreate(load.topic, for: caller, resume) : catalog.find(load.topic, for: caller, resume)
    }
    next(.success(found))
  }

  /// Throws, or calls `completion`.
  private func write(
    _ request: ConditionalAppend, to topics: Topics, by caller: Caller, _ submitter: @escaping Submit,
    _ completion: @escaping Completion
  ) throws(BrokerError) {
    var (write, numbers) = (ConditionalWrite(writes: [], expectedEnds: [:]), [PartitionNumber]())
    let now = log.environment.time
    for part in request.parts {
      guard let topic = topics[part.partition.topic] else { preconditionFailure("\(part.partition) was not looked up") }
      let number = try topic.number(at: part.partition.index)
      numbers.append(number)
      write.expectedEnds[number] = part.expectedEnd
      guard !part.records.isEmpty else { continue }
      try ReservedTopic.refuse(topic.name.rawValue)
      var writes = [TopicWrite(partition: number, records: part.records)]
      try RecordRules(topic.settings, now: now).apply(
        to: &writes, limits: log.batchLimits, now: now)
      write.writes += writes
    }
    guard let commit = request.commit else { return submit(write, of: request, numbers, submitter, completion) }
    // So that a follower names the leader, as for any append.
    if let refusal = log.refusalToProduce { throw .notWritten(refusal) }
    groups.open(commit.group, for: caller, clientID: "") { [self, write, numbers] opened in
      do throws(BrokerError) {
        let group = try opened.get()
        var offsets: [Offset] = []
        group.commit(commit) { error in
          completion(error.map { .failure($0) } ?? .success(offsets))
        } write: { admitted, done in
          var write = write
          write.commit = (commit.group, admitted)
          submit(write, of: request, numbers, submitter) { result in
            do throws(BrokerError) { offsets = try result.get() } catch { return done(error) }
            done(nil)
          }
        }
      } catch { completion(.failure(error)) }
    }
  }

  /// - Parameter numbers: of the request's parts.
  private func submit(
    _ write: ConditionalWrite, of request: ConditionalAppend, _ numbers: [PartitionNumber], _ submitter: Submit,
    _ completion: @escaping Completion
  ) {
    // Without the records, which the completion would keep until the commit.
    let conditions = zip(request.parts, numbers).compactMap { part, number in
      part.expectedEnd.map { (partition: part.partition, number: number, expected: $0) }
    }
    submitter(write) { result in
      switch result {
      case .success(.appended(let ends)): completion(.success(numbers.compactMap { ends[$0] }))
      case .success(.unexpectedEnds(let ends)):
        let found = conditions.compactMap { partition, number, expected in
          ends[number].map {
            UnexpectedEnds.End(topic: partition.topic, partition: partition.index, expected: expected, actual: $0)
          }
        }
        completion(.failure(.unexpectedEnds(UnexpectedEnds(ends: found))))
      case .success(let other): preconditionFailure("\(other) in answer to an append")
      case .failure(let error): completion(.failure(error))
      }
    }
  }

  private func count(_ result: Result<[Offset], BrokerError>, of loads: [Load]) {
    for load in loads where load.records > 0 {
      let counters = catalog.lookUp(load.topic).flatMap { catalog.traffic.counters(of: $0.partitions[0]) }
      switch result {
      case .success: counters?.countAppended(records: load.records, bytes: load.bytes)
      case .failure(let error): counters?.countRefusal(RefusalCause(error))
      }
    }
  }
}
