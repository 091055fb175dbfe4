import LogFormat
package import NIOCore
import ReplicaInterface
package import Telemetry

extension Partition {
  /// Appends a batch of `log` as its producer encoded it. One that is compressed waits for its user's turn to be looked into.
  ///
  /// The closures are those of ``append(_:trace:handedOver:completion:)``.
  package func append(
    batch bytes: ByteBuffer, by caller: Caller, gate: Gate, trace: TraceContext?, handedOver: @escaping () -> Void,
    completion: @escaping (Result<AppendedRecords, BrokerError>) -> Void
  ) {
    let decompressions = gate.decompressions
    func start(hasTurn: Bool) {
      append(.batch(bytes), trace: trace) {
        if hasTurn { decompressions.endTurn(of: caller.user) }
        handedOver()
      } completion: {
        completion($0.mapError { .notWritten($0) })
      }
    }
    // Asked first, because only decoding tells whether the batch is compressed, and the log decodes it again.
    if decompressions.takeFreeTurn(for: caller.user) { return start(hasTurn: true) }
    guard let batch = try? ProducerBatch.decode(bytes, limits: log.batchLimits), batch.codec != .none else {
      return start(hasTurn: false)
    }
    let loop = log.environment.eventLoop
    let resume = NIOLoopBound(
      { (hasTurn: Bool) in
        if hasTurn { return start(hasTurn: true) }
        counters?.countRefusal(.capacity)
        completion(.failure(.memory(MemoryShortage())))
        handedOver()
      }, eventLoop: loop)
    decompressions.awaitTurn(for: caller.user, holding: bytes.readableBytes) { hasTurn in
      loop.execute { resume.value(hasTurn) }
    }
  }
}
