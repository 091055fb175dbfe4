import Authorization
import CommitLog
import KafkaProtocol

/// Requests of transactional producers; ``TransactionPlanner`` decides. A transactional ID needs `produce` or `produce-transaction`.
extension KafkaHandlers {
  func initProducer(_ request: InitProducerIDRequest, _ call: KafkaCall) {
    // Nobody has to remember it: two producers with one number are less likely than a broken disk.
    let unused = max(1, Int64(environment.random() >> 1))
    guard let name = request.transactionalID else {
      return call.answer(InitProducerIDRequest.self, .with { ($0.producerID, $0.epoch) = (unused, 0) })
    }
    let current =
      request.producerID < 0 || request.epoch < 0 ? nil : ProducerEpoch(id: request.producerID, epoch: request.epoch)
    let start = TransactionRequest.start(
      current: current, timeoutMilliseconds: request.transactionTimeoutMilliseconds, unusedID: unused)
    transact(start, of: name, call, saysFencedFrom: 4) { error, producer in
      call.answer(
        InitProducerIDRequest.self,
        .with { ($0.error, $0.producerID, $0.epoch) = (error, producer?.id ?? -1, producer?.epoch ?? -1) })
    }
  }

  func addPartitions(_ request: AddPartitionsToTxnRequest, _ call: KafkaCall) {
    awaitTopics(request.topics.map(\.name)) { [self] _ in
      var partitions: Set<PartitionNumber> = []
      let outcomes = request.topics.map { topic in
        topic.map { index in
          do throws(KafkaFailure) {
            let number = try partition(index.value, of: topic.name, for: .produce, call)
            partitions.insert(number)
            // Its offsets have no holes, so it cannot have markers.
            return PartitionOutcome(index.value, number == .log ? .invalidTopic : .none)
          } catch { return PartitionOutcome(index.value, error.code) }
        }
      }
      func answer(_ error: KafkaErrorCode) {
        call.answer(AddPartitionsToTxnRequest.self, .with { $0.topics = outcomes.failing(with: error) })
      }
      if partitions.contains(.log) {
        report("topic \"log\" does not support transactions; use another topic", "transaction", call.address)
      }
      guard outcomes.allSatisfy({ $0.partitions.allSatisfy { $0.error == .none } }) else {
        return answer(.operationNotAttempted)
      }
      let producer = ProducerEpoch(id: request.producerID, epoch: request.epoch)
      transact(.add(producer, partitions), of: request.transactionalID, call) { error, _ in answer(error) }
    }
  }

  func addOffsets(_ request: AddOffsetsToTxnRequest, _ call: KafkaCall) {
    func answer(_ error: KafkaErrorCode) { call.answer(AddOffsetsToTxnRequest.self, .with { $0.error = error }) }
    guard access.permits(.consume, on: request.group, as: .group, call) else {
      return answer(.groupAuthorizationFailed)
    }
    let producer = ProducerEpoch(id: request.producerID, epoch: request.epoch)
    transact(.add(producer, []), of: request.transactionalID, call) { error, _ in answer(error) }
  }

  func commitOffsetsInTransaction(_ request: TxnOffsetCommitRequest, _ call: KafkaCall) {
    withCoordinator(of: request.group, call) { [self] error in
      var refusal = error
      // A member that has lost its partitions must not commit what it made of them (KIP-447).
      if error == .none, request.generation >= 0 || !request.member.isEmpty {
        refusal =
          coordinator.group(named: request.group)?.check(
            request.member, instance: request.instance, generation: request.generation) ?? .unknownMemberID
      }
      let (places, outcomes) = offsets(in: request.topics, of: request.group, call, refusal: refusal)
      guard !places.isEmpty else { return call.answer(TxnOffsetCommitRequest.self, .with { $0.topics = outcomes }) }
      let producer = ProducerEpoch(id: request.producerID, epoch: request.epoch)
      transact(.move(producer, group: request.group, places), of: request.transactionalID, call, saysFencedFrom: .max) {
        error, _ in
        call.answer(TxnOffsetCommitRequest.self, .with { $0.topics = outcomes.failing(with: error) })
      }
    }
  }

  func endTransaction(_ request: EndTxnRequest, _ call: KafkaCall) {
    let producer = ProducerEpoch(id: request.producerID, epoch: request.epoch)
    transact(.end(producer, commits: request.commits), of: request.transactionalID, call) { error, _ in
      call.answer(EndTxnRequest.self, .with { $0.error = error })
    }
  }

  /// - Parameter version: from which on the request's clients know PRODUCER_FENCED (KIP-588).
  private func transact(
    _ request: TransactionRequest, of name: String, _ call: KafkaCall, saysFencedFrom version: Int16 = 2,
    _ answer: @escaping (KafkaErrorCode, ProducerEpoch?) -> Void
  ) {
    guard !name.isEmpty else { return answer(.invalidRequest, nil) }
    guard access.permits(.produce, on: name, as: .transactionalID, call) else {
      return answer(.transactionalIDAuthorizationFailed, nil)
    }
    directory.topics.transact(request, of: name) { result in
      if case .failure(.transaction(let refusal)) = result {
        self.report("\(name.prefix(100).debugDescription): \(refusal)", "transaction", call.address)
      }
      let error = KafkaErrorCode(ofCoordinator: result)
      answer(
        error == .invalidProducerEpoch && call.header.version >= version ? .producerFenced : error, try? result.get())
    }
  }

  // MARK: Looking at them

  func listTransactions(_ request: ListTransactionsRequest, _ call: KafkaCall) {
    coordinator.confirm { [self] error in
      var response = ListTransactionsRequest.Response()
      // Clients ask every server, and put the lists together.
      response.error = error == .notCoordinator ? .none : error
      response.unknownStates = request.states.filter { state in
        !TransactionTable.Phase.kafkaNames.contains { [state].admits($0) }
      }
      let phases = TransactionTable.Phase.allCases.filter { request.states.admits($0.kafkaName) }
      let producers = Set(request.producerIDs.map(\.value))
      for (name, session) in error == .none ? directory.topics.transactions?.sessions ?? [:] : [:]
      where phases.contains(session.phase) && (producers.isEmpty || producers.contains(session.producer.id))
        && access.shows(name, as: .transactionalID, to: call)
      {
        response.transactions.append(
          .with { ($0.transactionalID, $0.producerID, $0.state) = (name, session.producer.id, session.phase.kafkaName) }
        )
      }
      call.answer(ListTransactionsRequest.self, response)
    }
  }

  func describeTransactions(_ request: DescribeTransactionsRequest, _ call: KafkaCall) {
    coordinator.confirm { [self] error in
      let transactions = request.transactionalIDs.map(\.value).distinct(by: \.self).map { name in
        DescribeTransactionsRequest.Transaction.with { result in
          result.transactionalID = name
          result.error =
            access.shows(name, as: .transactionalID, to: call) ? error : .transactionalIDAuthorizationFailed
          guard result.error == .none else { return }
          guard !name.isEmpty else { return result.error = .invalidRequest }
          guard let session = directory.topics.transactions?.sessions[name] else {
            return result.error = .transactionalIDNotFound
          }
          (result.state, result.timeoutMilliseconds) = (session.phase.kafkaName, session.timeoutMilliseconds)
          (result.producerID, result.epoch) = (session.producer.id, session.producer.epoch)
          if session.phase == .open { result.startMilliseconds = session.since.milliseconds }
          result.topics = visible(session.partitions, call)
        }
      }
      call.answer(DescribeTransactionsRequest.self, .with { $0.transactions = transactions })
    }
  }

  func describeProducers(_ request: DescribeProducersRequest, _ call: KafkaCall) {
    confirmEnd { [self] unconfirmed in
      var producers = directory.topics.producers?.byPartition ?? [:]
      let topics = request.topics.map { topic in
        topic.map { index in
          var result = DescribeProducersRequest.PartitionResult.with { $0.index = index.value }
          do throws(KafkaFailure) {
            if let unconfirmed { throw unconfirmed }
            _ = try Self.validName(topic.name)
            let number = try partition(index.value, of: topic.name, for: .consume, call)
            result.producers = (producers.removeValue(forKey: number) ?? []).map { producer in
              .with {
                ($0.id, $0.epoch, $0.lastSequence) = (producer.id, Int32(producer.epoch), producer.sequence)
                if let first = directory.topics.transactions?.firstOffset(of: producer.id, in: number) {
                  $0.transactionStart = Int64(first.rawValue)
                }
              }
            }
          } catch { result.refuse(error) }
          return result
        }
      }
      call.answer(DescribeProducersRequest.self, .with { $0.topics = topics })
    }
  }
}

extension TransactionTable.Phase {
  /// With the states that never show here, where a transaction ends in one step.
  fileprivate static let kafkaNames =
    allCases.map(\.kafkaName) + ["PrepareCommit", "PrepareAbort", "PrepareEpochFence", "Dead"]

  fileprivate var kafkaName: String {
    switch self {
    case .empty: "Empty"
    case .open: "Ongoing"
    case .committed: "CompleteCommit"
    case .aborted: "CompleteAbort"
    }
  }
}
