import CommitLog
import NIOCore

/// Measures how much disk space each partition uses on this node. It runs on the replica's event loop.
final class DiskUsage {
  struct Measurement: Sendable {
    var partitions: [PartitionNumber: UInt64]
    /// Of the file system, in bytes; nil: it does not say.
    var volume: (free: UInt64, all: UInt64)?
  }

  private let replica: Replica
  /// Kept, so that a console that asks again and again costs reads of new segments only.
  private var survey = LogSurvey()
  /// Requests share a measurement under way, so that they take one reader thread at most.
  private var waiting: [(Measurement?) -> Void] = []

  init(_ replica: Replica) { self.replica = replica }

  var path: String { replica.log.path }

  /// - Parameter completion: gets nil if the log's files cannot be read now, as while the node copies them from another.
  func measure(_ completion: @escaping (Measurement?) -> Void) {
    guard let committed = replica.state.topics.readable.state else { return completion(nil) }
    waiting.append(completion)
    guard waiting.count == 1 else { return }
    let (log, end, known) = (replica.log, replica.state.readable.end, survey)
    replica.environment.runBlocking { () -> (LogSurvey, Measurement) in
      var survey = known
      try survey.update(log, committed, end: end, now: .now)
      return (survey, Measurement(partitions: survey.partitionBytes, volume: log.volume))
    }.assumeIsolated().whenComplete { [self] result in
      let (found, completions) = (try? result.get(), waiting)
      (survey, waiting) = (found?.0 ?? LogSurvey(), [])
      for completion in completions { completion(found?.1) }
    }
  }
}
