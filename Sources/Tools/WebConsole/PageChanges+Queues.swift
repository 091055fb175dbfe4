import ProgLogAPI
import ProgLogClient

extension PageChanges {
  struct Pause: Decodable, Sendable {
    let name: String
    let isPaused: Bool
  }

  /// The page repeats it, so that it can show the progress, and so that closing the dialog stops the redrive.
  struct RedriveStep: Decodable, Sendable {
    let name: String
    let appendsMissing: Bool
    let maximumJobs: Int
    let cursor: String
  }

  struct Redriven: Encodable, Sendable {
    let sent: Int
    let skipped: [String: Int]
    let remaining: UInt64?
    let cursor: String
  }

  @Sendable func pauseQueue(_ pause: Pause) async throws -> Done {
    if pause.isPaused {
      try await self.client.pauseQueue(pause.name)
    } else {
      try await self.client.resumeQueue(pause.name)
    }
    return Done()
  }

  @Sendable func purgeQueue(_ queue: QueuesSource.Question) async throws -> [String: UInt64] {
    ["dropped": try await self.client.purgeQueue(queue.name)]
  }

  @Sendable func redriveQueue(_ step: RedriveStep) async throws -> Redriven {
    var redrive = QueueRedrive(of: step.name, mode: step.appendsMissing ? .appendMissing : .requeue)
    redrive.request.cursor = step.cursor
    try await self.client.advance(&redrive, maximumJobs: step.maximumJobs)
    return Redriven(
      sent: redrive.sent, skipped: redrive.skipped, remaining: redrive.remaining, cursor: redrive.request.cursor)
  }
}
