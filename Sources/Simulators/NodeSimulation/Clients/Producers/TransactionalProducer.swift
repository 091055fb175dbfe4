import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

/// One instance of a transactional producer. It commits, aborts, stalls beyond its timeout, and goes on beside its successor until it
/// is fenced.
final class TransactionalProducer {
  /// The state that the instances of one transactional ID share.
  final class Identity {
    let name: String
    fileprivate var transactions = 0
    /// The newest that an instance was given.
    fileprivate var epoch: Int16 = -1

    init(_ name: String) { self.name = name }
  }

  private static let timeoutMilliseconds = 800

  private let context: ClientContext
  private let client: KafkaClient
  private let identity: Identity
  private var producer = ProducerEpoch(id: -1, epoch: -1)
  private var sequences: [PartitionKey: Int32] = [:]
  /// The partition and the size of the first batch whose sequence was taken back.
  private var takenBack: (partition: PartitionKey, count: Int)?
  private var hasSuccessor = false
  /// Transactions version 2 (KIP-890): each has an epoch of its own, and nothing is added before it is written.
  private var usesVersion2 = false

  init(_ identity: Identity, _ context: ClientContext) {
    (self.identity, self.context) = (identity, context)
    client = KafkaClient("transactional", context, coordinated: (.transaction, identity.name))
  }

  /// Begins an epoch, which aborts what is open.
  ///
  /// - Parameter mayUseVersion2: applies to this epoch only.
  func start(mayUseVersion2: Bool = true) {
    guard !hasSuccessor else { return client.close() }
    usesVersion2 = mayUseVersion2 && context.oneIn(2)
    client.versions =
      usesVersion2
      ? [.produce: 12...12, .endTxn: 5...5, .txnOffsetCommit: 5...5]
      : [.produce: 3...11, .endTxn: 3...4, .txnOffsetCommit: 3...4]
    var request = InitProducerIDRequest.with { ($0.producerID, $0.epoch) = (producer.id, producer.epoch) }
    (request.transactionalID, request.transactionTimeoutMilliseconds) = (identity.name, Int32(Self.timeoutMilliseconds))
    client.retry(request, to: .coordinator) { [self] response, error, _ in
      producer = ProducerEpoch(id: response.producerID, epoch: response.epoch)
      // A late InitProducerId can fence the newest instance, whose program then starts again.
      if error == .producerFenced, request.producerID >= 0 { return start() }
      guard error == .none else { return client.unexpected(error, from: .initProducerID) }
      context.reporter.require(
        producer.epoch > identity.epoch, "a successor fences its predecessor",
        "\(identity.name) got epoch \(producer.epoch) after \(identity.epoch)")
      (identity.epoch, sequences, takenBack) = (producer.epoch, [:], nil)
      begin()
    }
  }

  private func begin() {
    guard !context.isFinishing else { return client.close() }
    identity.transactions += 1
    let transaction = SentTransaction("transaction \(identity.transactions) of \(identity.name)")
    let candidates = context.records.partitions.filter { !$0.belongs(to: .log) }
    var partitions = [takenBack?.partition ?? context.pick(candidates)]
    if case let other = context.pick(candidates), other != partitions[0] { partitions.append(other) }
    client.note("begins \(transaction) as \(producer)")
    guard !usesVersion2 else { return write(to: partitions[...], in: transaction) }
    var request = AddPartitionsToTxnRequest.with { $0.topics = partitions.listing { Number($0.index) } }
    (request.transactionalID, request.producerID, request.epoch) = (identity.name, producer.id, producer.epoch)
    coordinate(request, in: transaction) { self.write(to: partitions[...], in: transaction) }
  }

  /// Sends a request that comes before EndTxn.
  private func coordinate<Request: ClientRequest>(
    _ request: Request, in transaction: SentTransaction, then next: @escaping () -> Void
  ) {
    client.retry(request, to: .coordinator) { [self] _, error, _ in
      guard error != .none else { return next() }
      transaction.resolve(isCommitted: false, context.reporter, because: "its producer gave it up")
      recover(from: error, Request.api, in: transaction)
    }
  }

  private func recover(from error: KafkaErrorCode, _ api: KafkaAPI, in transaction: SentTransaction) {
    if error == .transactionAbortable, usesVersion2 {
      context.world.cover("a producer aborts after its timeout and goes on")
      transaction.resolve(isCommitted: false, context.reporter, because: "it had timed out")
      return end(transaction, commits: false)
    }
    if error == .producerFenced || error == .invalidProducerEpoch {
      context.world.cover(hasSuccessor ? "a producer is fenced by its successor" : "a transaction times out")
    } else {
      client.unexpected(error, from: api)
    }
    start()
  }

  // MARK: Records

  private func write(to partitions: ArraySlice<PartitionKey>, in transaction: SentTransaction) {
    guard let partition = partitions.first else { return sendOffsets(in: transaction) }
    // The batch that reuses a sequence has the size of the aborted one, so only its transaction tells it from a retry.
    let counts = [takenBack?.count ?? context.random(in: 1...2)] + (context.oneIn(3) ? [context.random(in: 1...2)] : [])
    if takenBack != nil { context.world.cover("a sequence is used again after an abort") }
    takenBack = nil
    let batches = counts.map {
      context.makeRecords(for: partition, count: $0, producer: producer.id, transaction: transaction)
    }
    let first = sequences[partition] ?? 0
    let pipeline = BatchPipeline(
      batches, to: partition, producer: producer, sequence: first, transactionalID: identity.name,
      attempts: context.pick([1, 1, 4]), client)
    sequences[partition] = pipeline.nextSequence
    pipeline.run { [self] outcome in
      switch outcome {
      case .delivered: write(to: partitions.dropFirst(), in: transaction)
      // INVALID_RECORD: a late batch of an aborted transaction has taken the sequence.
      case .gaveUp(let sequence), .refused(.invalidRecord, let sequence):
        if case .refused = outcome { context.world.cover("a late batch spoils the next transaction") }
        // librdkafka takes back the sequences of unacknowledged batches, though they may be stored.
        sequences[partition] = sequence
        takenBack = (partition, counts[sequence == first ? 0 : 1])
        end(transaction, commits: false)
      case .refused(let error, _):
        transaction.resolve(isCommitted: false, context.reporter, because: "its producer gave it up")
        guard error == .outOfOrderSequence else { return recover(from: error, .produce, in: transaction) }
        context.world.cover("a transaction is refused for its sequence")
        start()
      }
    }
  }

  // MARK: Offsets

  private func sendOffsets(in transaction: SentTransaction) {
    guard context.oneIn(2) else { return decide(transaction) }
    let key = GroupChecker.Key(group: identity.name, partition: PartitionKey(.orders, 0))
    let commit = { [self] in
      let offset = Int64(identity.transactions)
      let number = context.groups.makeCommit(key, offset: offset, in: transaction)
      var commit = TxnOffsetCommitRequest.with { ($0.transactionalID, $0.group) = (identity.name, key.group) }
      (commit.producerID, commit.epoch) = (producer.id, producer.epoch)
      commit.topics = key.partition.listing(.with { ($0.offset, $0.metadata) = (offset, "\(number)") })
      coordinate(commit, in: transaction) { self.decide(transaction, offsets: key) }
    }
    guard !usesVersion2 else { return commit() }
    var add = AddOffsetsToTxnRequest.with { ($0.transactionalID, $0.group) = (identity.name, key.group) }
    (add.producerID, add.epoch) = (producer.id, producer.epoch)
    coordinate(add, in: transaction, then: commit)
  }

  // MARK: Ending

  private func decide(_ transaction: SentTransaction, offsets: GroupChecker.Key? = nil) {
    var delay = context.milliseconds(0...context.pick([0, 0, 100]))
    if !context.isFinishing, context.oneIn(12) {
      delay = context.milliseconds(Self.timeoutMilliseconds...Self.timeoutMilliseconds + 600)
    } else if !context.isFinishing, !hasSuccessor, context.oneIn(8) {
      hasSuccessor = true
      TransactionalProducer(identity, context).start()
    }
    context.world.schedule(in: delay) { self.end(transaction, commits: !self.context.oneIn(4), offsets: offsets) }
  }

  private func end(_ transaction: SentTransaction, commits: Bool, offsets: GroupChecker.Key? = nil) {
    let reporter = context.reporter
    transaction.isCommitRequested = commits
    if !commits {
      transaction.resolve(isCommitted: false, reporter, because: "its producer aborted it")
    } else if identity.epoch > producer.epoch {
      transaction.resolve(isCommitted: false, reporter, because: "its producer was fenced before it sent EndTxn")
    }
    client.note("\(commits ? "commits" : "aborts") \(transaction)")
    var request = EndTxnRequest.with { ($0.transactionalID, $0.commits) = (identity.name, commits) }
    (request.producerID, request.epoch) = (producer.id, producer.epoch)
    client.retry(request, to: .coordinator) { [self] response, error, isRetry in
      guard error == .none else {
        if !isRetry { transaction.resolve(isCommitted: false, reporter, because: "EndTxn was refused") }
        return recover(from: error, .endTxn, in: transaction)
      }
      transaction.resolve(isCommitted: commits, reporter, because: "EndTxn succeeded")
      context.world.cover(commits ? "a transaction commits" : "a transaction aborts")
      if isRetry { context.world.cover("EndTxn is sent again") }
      if usesVersion2 { advance(to: ProducerEpoch(id: response.producerID, epoch: response.epoch)) }
      guard let offsets else { return takenBack == nil ? context.pause(then: begin) : begin() }
      if commits { context.world.cover("a transaction commits offsets") }
      client.fetchOffsets(of: offsets.group, in: [offsets.partition]) { _ in self.context.pause(then: self.begin) }
    }
  }

  private func advance(to next: ProducerEpoch) {
    context.world.cover("a transaction ends with a new epoch")
    // Its successor may have a later one by now, but never the same.
    context.reporter.require(
      next.epoch > producer.epoch && next.epoch != identity.epoch, "a successor fences its predecessor",
      "\(client.name) got epoch \(next.epoch) after \(producer.epoch), and the newest was \(identity.epoch)")
    (producer, identity.epoch, sequences, takenBack) = (next, max(next.epoch, identity.epoch), [:], nil)
  }
}
