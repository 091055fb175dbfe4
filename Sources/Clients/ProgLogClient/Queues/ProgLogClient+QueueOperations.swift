import GRPCCore
import ProgLogAPI
import SwiftProtobuf

/// Looks after a queue while its workers go on.
extension ProgLogClient {
  /// A step may look for jobs in object storage for this long.
  private static let longestRedriveStep = Duration.seconds(10)

  /// Stops the deliveries of a queue. Workers can still acknowledge, and producers can append.
  ///
  /// - Throws: as ``describeQueue(_:)``.
  public func pauseQueue(_ name: String) async throws { try await self.setPaused("true", ofQueue: name) }

  /// Ends a pause.
  ///
  /// - Throws: as ``describeQueue(_:)``.
  public func resumeQueue(_ name: String) async throws { try await self.setPaused(nil, ofQueue: name) }

  private func setPaused(_ value: String?, ofQueue name: String) async throws {
    // Any name can have settings, so a misspelt one would go unnoticed.
    _ = try await self.describeQueue(name)
    try await self.alterSettings([QueueDescription.pausedSetting: value], ofGroup: name)
  }

  /// Lists up to `limit` locked jobs, and as many that wait for a retry. Servers list at most 10,000 of each.
  ///
  /// - Throws: as ``describeQueue(_:)``.
  public func jobs(inQueue name: String, limit: Int = 100) async throws -> QueueJobList {
    var request = Proglog_Admin_V1_ListJobsRequest()
    request.name = name
    request.limit = UInt32(clamping: limit)
    return QueueJobList(
      try await self.callQueues { [request] in try await $0.queueAdministration.listJobs(request, options: $1) })
  }

  /// Drops the jobs that wait for a worker or a retry. Jobs that are produced during the call may be among them.
  ///
  /// - Returns: the number of offsets that were dropped.
  /// - Throws: as ``describeQueue(_:)``.
  @discardableResult
  public func purgeQueue(_ name: String) async throws -> UInt64 {
    let request = Proglog_Admin_V1_PurgeQueueRequest.with { $0.name = name }
    return try await self.callQueues { try await $0.queueAdministration.purgeQueue(request, options: $1) }.dropped
  }

  /// Sends up to `maximumJobs` dead letters back, and at most 500. Repeat it until ``QueueRedrive/remaining`` is 0.
  ///
  /// - Throws: ``ProgLogError/server(_:)`` for a letter that cannot be sent back, or with the reason `QUEUE_FULL` while workers have
  ///   to finish jobs first; the errors of every call.
  public func advance(_ redrive: inout QueueRedrive, maximumJobs: Int = 500) async throws {
    var request = redrive.request
    request.maxJobs = UInt32(clamping: maximumJobs)
    let step = try await self.callQueues(
      wait: Self.longestRedriveStep, onLostAnswer: { redrive.hasLostAnswer = true },
      { [request] in try await $0.queueAdministration.redriveQueue(request, options: $1) })
    redrive.add(step)
  }
}
