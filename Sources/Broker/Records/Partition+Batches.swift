import Authorization
package import CommitLog
import NIOCore
import ReplicaInterface
package import Telemetry

/// What a partition asks of the batches that producers encode. A value, for the thread that decodes them.
package struct BatchRules: Sendable {
  /// Whether the records are taken one by one on the event loop, so that the batch has to be decompressed before.
  package let needsDecompression: Bool
  let needsKeys: Bool
  let maximumRecordBytes: Int

  /// - Parameter byteCount: of all the records, decompressed.
  package func check(_ records: TopicRecords, byteCount: Int) throws(BrokerError) {
    guard needsKeys || byteCount > maximumRecordBytes else { return }
    var keyless: [Int32] = []
    for (index, (_, record)) in records.enumerated() {
      guard record.byteCount <= maximumRecordBytes else {
        throw .notWritten(.recordTooLarge(bytes: record.byteCount, maximum: maximumRecordBytes))
      }
      if needsKeys, record.key == nil { keyless.append(Int32(index)) }
    }
    guard keyless.isEmpty else { throw .batch(.keysMissing(keyless)) }
  }
}

/// Is told what became of a batch. It is no closure, which would cost an allocation for each batch.
package protocol BatchReceiver {
  /// Runs once, on the event loop.
  ///
  /// - Parameter result: the offset of the first record.
  func receive(_ result: Result<Offset, BrokerError>)
}

extension Appender {
  /// Appends a batch that has passed the partition's ``Partition/batchRules``. The caller has to be permitted to produce to the topic.
  ///
  /// - Parameter transactionalID: of the request, which may have other batches too.
  package func append(
    _ batch: TopicBatch, to partition: Partition, transactionalID: String?, by caller: Caller, trace: TraceContext?,
    receiver: some BatchReceiver
  ) {
    do throws(BrokerError) {
      if batch.isTransactional { try permitTransaction(transactionalID, of: batch, in: partition, to: caller) }
      try partition.append(
        batch, transactionalID: batch.isTransactional ? transactionalID : nil,
        user: batch.producer == nil ? nil : caller.user, trace, receiver)
    } catch { partition.refuse(error, receiver) }
  }

  private func permitTransaction(
    _ name: String?, of batch: TopicBatch, in partition: Partition, to caller: Caller
  ) throws(BrokerError) {
    guard let name else { throw .batch(.transactionalIDMissing) }
    guard batch.producer != nil, partition.number != .log else { throw .batch(.transactionUnsupported) }
    do throws(BrokerError) { try catalog.gate.permit(.produce, on: .transactionalID(name), to: caller) } catch {
      throw .batch(.transactionalIDDenied)
    }
  }
}

extension Partition {
  package var batchRules: BatchRules {
    BatchRules(
      needsDecompression: number == .log, needsKeys: log.topics?.topic(of: number)?.settings.needsKeys ?? false,
      maximumRecordBytes: log.batchLimits.maximumRecordBytes)
  }

  /// For a batch that could not be decoded, or broke the ``batchRules``, and so never came to the ``Appender``.
  package func countInvalidBatch() { counters?.countRefusal(.invalid) }

  fileprivate func refuse(_ error: BrokerError, _ receiver: some BatchReceiver) {
    counters?.countRefusal(RefusalCause(error))
    receiver.receive(.failure(error))
  }

  fileprivate func append(
    _ batch: TopicBatch, transactionalID: String?, user: String?, _ trace: TraceContext?,
    _ receiver: some BatchReceiver
  ) throws(BrokerError) {
    guard number != .log else { return try appendAnew(batch, trace, receiver) }
    let write = TopicWrite(partition: number, batch: batch, transactionalID: transactionalID, user: user)
    log.produce([write], trace: trace) { result in
      switch result {
      case .success(let appended)
      where appended[0].isDuplicate && batch.isTransactional && !PlantedNodeFault.retryOfAbortedBatch.isPlanted:
        confirmRetry(batch, at: appended[0].offset, receiver)
      case .success(let appended):
        if !appended[0].isDuplicate { counters?.countAppended(records: Int(batch.count), bytes: batch.byteCount) }
        receiver.receive(.success(appended[0].offset))
      case .failure(let error): refuse(.notWritten(error), receiver)
      }
    }
  }

  /// Topic `log` has the format that it always had, so its records are written anew.
  private func appendAnew(
    _ batch: TopicBatch, _ trace: TraceContext?, _ receiver: some BatchReceiver
  ) throws(BrokerError) {
    let records: [TopicRecord]
    do throws(TopicBatchError) { records = try batch.records.map(\.record) } catch { throw .batch(.malformed(error)) }
    append(try ProduceContents(records, of: batch.producer), trace: trace) { result in
      receiver.receive(result.map(\.first.offset).mapError { .notWritten($0) })
    }
  }

  /// Acknowledges a transactional batch as a retry only if the stored batch has the same bytes.
  ///
  /// librdkafka uses a sequence again after an abort. If the aborted batch was still on its way, it arrives in the next transaction and
  /// takes the sequence of that transaction's own batch. Clients abort after this refusal, so the stray batch is never committed.
  private func confirmRetry(_ batch: TopicBatch, at offset: Offset, _ receiver: some BatchReceiver) {
    log.batches(of: number, from: offset, maximumBytes: 1).assumeIsolated().whenComplete { result in
      guard let stored = try? result.get().first?.batchOfTopic else {
        return receiver.receive(.failure(.batch(.originalUnreadable)))
      }
      var stamped = batch
      stamped.stamp(baseOffset: stored.baseOffset, term: Term(UInt64(clamping: stored.leaderEpoch)))
      if stamped == stored { receiver.receive(.success(offset)) } else { refuse(.batch(.originalDiffers), receiver) }
    }
  }
}
