import Broker
import GroupProtocols
import LogFormat
import NIOCore
import ProgLogAPI
import RPCServer
import ReplicaInterface
import SwiftProtobuf

/// The methods about a queue's jobs.
extension QueueAdminService {
  @Sendable func listJobs(_ request: Proglog_Admin_V1_ListJobsRequest, _ call: RPCCall) {
    queues.jobs(of: request.name, limit: Int(request.limit), for: call.caller) { result in
      call.proceed(with: result) { call.respond(with: Proglog_Admin_V1_ListJobsResponse($0)) }
    }
  }

  @Sendable func purge(_ request: Proglog_Admin_V1_PurgeQueueRequest, _ call: RPCCall) {
    queues.open(request.name, right: .deleteGroup, for: call) { queue in
      queue.purge { result in
        call.proceed(with: result) { count in
          call.respond(with: Proglog_Admin_V1_PurgeQueueResponse.with { $0.dropped = count })
        }
      }
    }
  }

  @Sendable func redrive(_ request: Proglog_Admin_V1_RedriveQueueRequest, _ call: RPCCall) throws(RPCStatus) {
    var wanted = RedriveRequest()
    switch request.mode {
    case .unspecified: wanted.mode = .requeue
    case .appendMissing: wanted.mode = .appendMissing
    case .append: wanted.mode = .append
    case .UNRECOGNIZED(let number): throw RPCStatus(.invalidArgument, "this release has no mode \(number)")
    }
    wanted.skipsRefused = request.skipRefused
    wanted.maximumJobs = Int(request.maxJobs)
    wanted.cursor = request.cursor
    call.eventLoop.makeFutureWithTask { [wanted, caller = call.caller] in
      try await queues.redrive(request.name, wanted, for: caller)
    }.assumeIsolated().whenComplete { result in
      call.proceed(with: result.mapError { $0 as? BrokerError ?? .notWritten(.shuttingDown) }) {
        call.respond(with: Proglog_Admin_V1_RedriveQueueResponse($0))
      }
    }
  }
}

extension Proglog_Admin_V1_ListJobsResponse {
  fileprivate init(_ list: JobList) {
    self.init()
    hasMore_p = list.hasMore
    jobs = list.jobs.map { partition, job in
      var message = Job()
      message.topic = partition.topic
      message.partition = UInt32(partition.index)
      message.offset = job.offset.rawValue
      message.state =
        switch job.state {
        case .locked: .locked
        case .retrying: .retrying
        case .retired: .retired
        }
      message.deliveryCount = UInt32(job.deliveries)
      message.remainingMilliseconds = UInt64(job.remaining.nanoseconds / 1_000_000)
      return message
    }
  }
}

extension Proglog_Admin_V1_RedriveQueueResponse {
  fileprivate init(_ result: RedriveResult) {
    self.init()
    sent = UInt32(result.sent)
    withoutCopy = UInt32(result.withoutCopy)
    compacted = UInt32(result.compacted)
    foreign = UInt32(result.foreign)
    refused = UInt32(result.refused)
    remaining = UInt64(result.remaining)
    cursor = result.cursor
  }
}
