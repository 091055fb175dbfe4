import CommitLog
package import LogFormat
import NIOCore
package import ReplicaInterface

/// Measures how much disk space each partition uses on this node.
package final class DiskUsage: Sendable {
  private let log: any ReplicatedLog
  /// Kept, so that a console that asks again and again costs reads of new segments only.
  private let survey: NIOLoopBoundBox<DiskSurvey>
  /// Requests share a measurement under way, so that they take one reader thread at most.
  private let waiting: NIOLoopBoundBox<[(DiskSurvey?) -> Void]>

  init(log: any ReplicatedLog) {
    self.log = log
    survey = NIOLoopBoundBox(DiskSurvey(), eventLoop: log.environment.eventLoop)
    waiting = NIOLoopBoundBox([], eventLoop: log.environment.eventLoop)
  }

  package var path: String { log.dataDirectory }

  /// - Parameter completion: gets nil if the log's files cannot be read now, as while the node copies them from another.
  package func measure(_ completion: @escaping (DiskSurvey?) -> Void) {
    guard waiting.value.isEmpty else { return waiting.value.append(completion) }
    guard let measured = log.surveyDisk(updating: survey.value) else { return completion(nil) }
    waiting.value = [completion]
    measured.assumeIsolated().whenComplete { [self] result in
      let (found, completions) = (try? result.get(), waiting.value)
      (survey.value, waiting.value) = (found ?? DiskSurvey(), [])
      for completion in completions { completion(found) }
    }
  }

  /// The bytes of each partition that has any, added up off the event loop.
  ///
  /// - Parameter completion: gets nil as that of ``measure(_:)`` does.
  package func measurePartitions(_ completion: @escaping ([PartitionNumber: UInt64]?) -> Void) {
    measure { [log] survey in
      guard let survey else { return completion(nil) }
      log.environment.runBlocking { survey.log.partitionBytes }.assumeIsolated()
        .whenComplete { completion(try? $0.get()) }
    }
  }
}
