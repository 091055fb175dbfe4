package import LogFormat
package import NIOCore
package import ReplicaInterface
package import Telemetry

/// The records that one request asks to append.
package enum ProduceContents: Equatable {
  case record(ByteBuffer)
  /// Values for one batch.
  case records([ByteBuffer])
  /// Values for one batch of a producer that numbers its records. One value alone is answered as one `record` is.
  case numbered([ByteBuffer], Producer, isSingle: Bool)
  /// One batch as its producer encoded it; not looked at yet.
  case batch(ByteBuffer)
}

extension ProduceContents {
  /// Throws unless the records have a value only.
  init(_ records: [TopicRecord], of producer: TopicProducer?) throws(BrokerError) {
    let values = records.compactMap { $0.key == nil && $0.headers.isEmpty ? $0.value : nil }
    guard values.count == records.count else { throw .valuesOnly }
    let numbering = producer.map { Producer(id: UInt64($0.id), epoch: UInt16($0.epoch), sequence: UInt64($0.sequence)) }
    self = numbering.map { .numbered(values, $0, isSingle: false) } ?? .records(values)
  }

  /// The size of the values, or of the encoded batch.
  package var byteCount: Int {
    switch self {
    case .record(let bytes), .batch(let bytes): bytes.readableBytes
    case .records(let values), .numbered(let values, _, _): values.reduce(0) { $0 + $1.readableBytes }
    }
  }
}

/// Appends in the format of topic `log`.
extension Partition {
  /// Appends one value. It is the most frequent request, and takes no closure of its own here: `completion` has to pass its
  /// result to ``count(_:records:bytes:)``.
  package func append(
    _ value: ByteBuffer, trace: TraceContext?, completion: @escaping (Result<ProducedRecord, ProduceError>) -> Void
  ) {
    precondition(number == .log, "a value without a record for partition \(number)")
    log.produce(value, trace: trace, completion: completion)
  }

  /// Adds the outcome of an append to the topic's traffic.
  package func count(_ result: Result<ProducedRecord, ProduceError>, records: Int, bytes: Int) {
    switch result {
    case .success(let first): if !first.isDuplicate { counters?.countAppended(records: records, bytes: bytes) }
    case .failure(let error): counters?.countRefusal(RefusalCause(error))
    }
  }

  /// Appends what a request asks for. Both closures run on the event loop.
  ///
  /// - Parameters:
  ///   - trace: the request's, if it is being traced.
  ///   - handedOver: runs once the log has the contents or has refused them: what is appended from then on comes after them.
  ///     Mostly at once; later for a compressed batch, which is decompressed to look into it.
  ///   - completion: gets how many records were appended, when the contents were more than one `record`, and where.
  package func append(
    _ contents: ProduceContents, trace: TraceContext? = nil, handedOver: @escaping () -> Void = {},
    completion: @escaping (Result<AppendedRecords, ProduceError>) -> Void
  ) {
    precondition(number == .log, "values without records for partition \(number)")
    switch contents {
    case .record(let value):
      log.produce(value, trace: trace) { [bytes = value.readableBytes] result in
        count(result, records: 1, bytes: bytes)
        completion(result.map { AppendedRecords(first: $0, count: nil) })
      }
      handedOver()
    case .records(let values):
      do throws(ProduceError) {
        produce(try ProducerBatch(values, limits: log.batchLimits, now: log.environment.time), trace, completion)
      } catch { refuse(error, completion) }
      handedOver()
    case .numbered(let values, let producer, let isSingle):
      do throws(ProduceError) {
        let batch = try ProducerBatch(values, producer: producer, limits: log.batchLimits, now: log.environment.time)
        produce(batch, isSingle: isSingle, trace, completion)
      } catch { refuse(error, completion) }
      handedOver()
    case .batch(let bytes):
      log.admit(bytes) { result in
        switch result {
        case .success(let batch): self.produce(batch, trace, completion)
        case .failure(let error): self.refuse(error, completion)
        }
        handedOver()
      }
    }
  }

  private func refuse(_ error: ProduceError, _ completion: (Result<AppendedRecords, ProduceError>) -> Void) {
    counters?.countRefusal(RefusalCause(error))
    completion(.failure(error))
  }

  private func produce(
    _ batch: ProducerBatch, isSingle: Bool = false, _ trace: TraceContext?,
    _ completion: @escaping (Result<AppendedRecords, ProduceError>) -> Void
  ) {
    // A completion that held the batch would have it copied when it is stamped.
    let (records, bytes) = (batch.count, batch.batch.byteCount)
    log.produce(batch, trace: trace) { result in
      count(result, records: Int(records), bytes: bytes)
      completion(result.map { AppendedRecords(first: $0, count: isSingle ? nil : records) })
    }
  }
}

/// Where the contents of a request went.
package struct AppendedRecords: Sendable, Equatable {
  package var first: ProducedRecord
  /// nil for a request of one `record`, whose answer is what it was before there were batches.
  package var count: UInt32?

  package init(first: ProducedRecord, count: UInt32? = nil) {
    self.first = first
    self.count = count
  }
}
