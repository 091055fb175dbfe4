import Synchronization

/// The pending answer for a record.
public struct Acknowledgement: Sendable {
  let batch: BatchOutcome
  let index: Int

  /// The offset of the record, once it is durable.
  ///
  /// - Throws: ``ProgLogError/outcomeUnknown(records:cause:)`` if the record may or may not be in the log; any other
  ///   ``ProgLogError`` if it is not; `CancellationError` if the waiting task is cancelled.
  public var offset: UInt64 {
    get async throws { try await self.batch.offset(at: self.index) }
  }

  /// The offset if the record is durable already; nil if it is not, or has failed.
  package var knownOffset: UInt64? { try? self.batch.result(at: self.index)?.get() }
}

/// The eventual result of a batch.
final class BatchOutcome: Sendable {
  private struct State {
    /// In their order; most batches have one.
    var parts: [(records: Range<Int>, result: Result<UInt64, ProgLogError>)] = []
    var isWhole = false
  }

  private let state = Mutex(State())
  private let changes = ChangeSignal()

  /// Takes in what has become of a part of it.
  ///
  /// - Parameters:
  ///   - result: the offset of the first of the records.
  ///   - isLast: there will be no other.
  func settle(_ records: Range<Int>, _ result: Result<UInt64, ProgLogError>, isLast: Bool) {
    self.state.withLock { state in
      state.parts.append((records, result))
      state.isWhole = isLast
    }
    self.changes.bump()
  }

  /// The offset of a record, by its place in the batch; nil while it is not known.
  func result(at index: Int) -> Result<UInt64, ProgLogError>? {
    let part = self.state.withLock { $0.parts.first { $0.records.contains(index) } }
    return part.map { part in part.result.map { $0 + UInt64(index - part.records.lowerBound) } }
  }

  /// Waits for it.
  func offset(at index: Int) async throws -> UInt64 {
    while true {
      let seen = self.changes.count
      if let result = self.result(at: index) { return try result.get() }
      try Task.checkCancellation()
      await self.changes.wait(past: seen)
    }
  }

  /// Waits until all of it is known, or the task is cancelled.
  func wait() async {
    while !Task.isCancelled {
      let seen = self.changes.count
      if self.state.withLock({ $0.isWhole }) { return }
      await self.changes.wait(past: seen)
    }
  }
}
