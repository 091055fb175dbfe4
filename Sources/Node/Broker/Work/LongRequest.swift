import NIOCore
import ReplicaInterface

/// Does the work of one request: at once if there is little, and otherwise in a lane of ``LongWork``. Completions run on the event loop.
package final class LongRequest {
  let caller: Caller
  let isWanted: () -> Bool
  let refuse: ((String) -> Void)?
  /// Whether it has had a lane.
  var hasBegun = false
  private let work: LongWork

  init(work: LongWork, caller: Caller, isWanted: @escaping () -> Bool, refuse: ((String) -> Void)?) {
    self.work = work
    self.caller = caller
    self.isWanted = isWanted
    self.refuse = refuse
  }

  /// Computes on another thread if there are many rows.
  ///
  /// - Parameter snapshot: runs on the event loop when the wait for a lane is over, because writes copy a table while it is held.
  package func compute<Snapshot: Sendable, Value: Sendable>(
    rows: Int, from snapshot: @escaping () -> Snapshot, _ compute: @escaping @Sendable (Snapshot) -> Value,
    then completion: @escaping (Value) -> Void
  ) {
    guard rows > LongWork.smallRows else { return completion(compute(snapshot())) }
    let job = LongWork.Job(request: self) { [environment = work.environment, isWanted] lane, done in
      let taken = snapshot()
      let computed =
        lane == .workers ? environment.runComputing { compute(taken) } : environment.runBlocking { compute(taken) }
      computed.assumeIsolated().whenComplete { result in
        // It fails only after the node has closed its connections.
        if case .success(let value) = result, isWanted() { completion(value) }
        done()
      }
    }
    work.add(job)
  }

  package func compute<Value: Sendable>(
    rows: Int, _ compute: @escaping @Sendable () -> Value, then completion: @escaping (Value) -> Void
  ) {
    self.compute(rows: rows, from: {}, { _ in compute() }, then: completion)
  }

  /// For work that needs the event loop. If there is much, the node's state may change between two parts.
  ///
  /// - Parameter rows: how many an outcome has.
  package func compactMap<Parts: Sequence, Outcome>(
    _ parts: Parts, rows: (Outcome) -> Int = { _ in 1 }, _ transform: @escaping (Parts.Element) -> Outcome?,
    then completion: @escaping ([Outcome]) -> Void
  ) {
    var rest = parts.makeIterator()
    var outcomes: [Outcome] = []
    var total = 0
    let end = work.environment.now + LongWork.smallTime
    while total <= LongWork.smallRows, work.environment.now < end {
      guard let part = rest.next() else { return completion(outcomes) }
      guard let outcome = transform(part) else { continue }
      outcomes.append(outcome)
      total += rows(outcome)
    }
    func step(_ done: @escaping () -> Void) {
      guard isWanted() else { return done() }
      repeat {
        guard let part = rest.next() else {
          completion(outcomes)
          return done()
        }
        if let outcome = transform(part) { outcomes.append(outcome) }
      } while work.scheduler.hasTime
      work.scheduler.later(for: caller) { step(done) }
    }
    work.add(LongWork.Job(request: self) { _, done in step(done) })
  }
}
