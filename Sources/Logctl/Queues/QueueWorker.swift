import ProgLogClient
import Synchronization

/// Receives as many jobs as can run, until there is a reason to stop.
struct QueueWorker {
  /// Cancelling a receive could waste a delivery, so a worker that is to stop waits this long for its end.
  private static let wait = Duration.seconds(1)
  /// A worker that stops when the queue is empty looks this often.
  private static let emptinessInterval = Duration.milliseconds(200)

  let client: ProgLogClient
  let queue: String
  let runner: JobRunner
  let concurrency: Int
  let limit: Int
  let stopsWhenEmpty: Bool

  /// Returns or throws only after all commands have ended.
  func run() async throws {
    let (endings, continuation) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    await withDiscardingTaskGroup { group in
      var endings = endings.makeAsyncIterator()
      var remaining = self.limit
      while remaining > 0, !self.runner.isStopping {
        let free = self.concurrency - self.runner.jobCount.load(ordering: .sequentiallyConsistent)
        guard free > 0, self.runner.canStartCommands else {
          _ = await endings.next()
          continue
        }
        for job in await self.receive(min(free, remaining)) {
          remaining -= 1
          self.runner.jobCount.add(1, ordering: .sequentiallyConsistent)
          group.addTask {
            await self.runner.run(job)
            self.runner.jobCount.subtract(1, ordering: .sequentiallyConsistent)
            continuation.yield()
          }
        }
      }
    }
    if let failure = self.runner.failure { throw failure }
  }

  private func receive(_ count: Int) async -> [QueueJob] {
    do {
      let jobs = try await self.client.receive(
        from: self.queue, maximumJobs: count, wait: self.stopsWhenEmpty ? Self.emptinessInterval : Self.wait)
      if jobs.isEmpty, self.stopsWhenEmpty {
        let counts = try await self.client.describeQueue(self.queue).counts
        if counts.unfinished <= counts.retired { self.runner.stop() }
      }
      return jobs
    } catch let error as ProgLogError where error.mayPass {
      Terminal.complain("waiting for the queue: \(Failure.text(error))")
      try? await Task.sleep(for: Self.wait)
    } catch { self.runner.stop(after: error) }
    return []
  }
}

extension ProgLogError {
  /// Whether a worker should outlast this error.
  var mayPass: Bool {
    switch self {
    case .unreachable, .unavailable, .deadlineExceeded, .notLeader: true
    case .server(let error): ["RESOURCE_EXHAUSTED", "CANCELLED", "UNKNOWN", "INTERNAL", "ABORTED"].contains(error.code)
    default: false
    }
  }

  var isOverQuota: Bool {
    if case .server(let error) = self { error.reason == "LIMIT_EXCEEDED" } else { false }
  }
}

extension QueueJob {
  /// Names the record in messages, as `emails/0@17`.
  var label: String { "\(self.topic)/\(self.partition)@\(self.offset)" }
}
