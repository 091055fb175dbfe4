package import Broker
import FoundationEssentials
import LogFormat
import MirrorMessages
package import NIOCore
import ProgLogAPI
package import RPCServer
package import ReplicatedState
import SwiftProtobuf

/// `proglog.admin.v1.Mirrors`, served on the event loop that owns the log.
package struct MirrorService: Sendable {
  package static let name = "proglog.admin.v1.Mirrors"

  private let admin: MirrorAdmin

  package init(admin: MirrorAdmin) { self.admin = admin }

  package var methods: [RPCMethod] {
    [
      .unary("/\(Self.name)/DescribeMirror", decoding: describe),
      .unary("/\(Self.name)/DeclareTopic", decoding: declare),
      .unary("/\(Self.name)/CopyBatches") { copy($0, $1) }, .unary("/\(Self.name)/CopyOffsets", decoding: copyOffsets),
      .unary("/\(Self.name)/CopyQueueStarts", decoding: copyQueueStarts),
      .unary("/\(Self.name)/PromoteTopics", decoding: promote), .unary("/\(Self.name)/ReportMirror", decoding: report),
    ]
  }

  @Sendable private func describe(_ request: Proglog_Admin_V1_DescribeMirrorRequest, _ call: RPCCall) {
    admin.describe(request.mirror, withOffsets: request.withOffsets, for: call.caller) { result in
      guard !call.isEnded else { return }
      switch result {
      case .failure(let error): call.finish(RPCStatus(error))
      case .success(let (view, report)):
        var response = view.message
        if let (report, age) = report {
          response.report = report.message
          response.report.ageMilliseconds = UInt64(max(0, age / .milliseconds(1)))
        }
        call.respond(with: response)
      }
    }
  }

  @Sendable private func declare(_ request: Proglog_Admin_V1_DeclareTopicRequest, _ call: RPCCall) throws(RPCStatus) {
    admin.declare(
      request.name, partitions: Int(request.partitions), configs: request.settings,
      source: try valid { try MirrorSource(request.source) }, validatesOnly: request.validateOnly, for: call.caller,
      answering(call))
  }

  /// Megabytes are decoded off the event loop.
  private func copy(_ bytes: ByteBuffer, _ call: RPCCall) {
    admin.copy(for: call.caller, decoding: { try Self.copies(in: bytes) }, answering(call))
  }

  package static func copies(in bytes: ByteBuffer) throws -> (mirror: String, copies: [PartitionCopy]) {
    var request = Proglog_Admin_V1_CopyBatchesRequest()
    do {
      try bytes.withUnsafeReadableBytes { view in
        guard let start = UnsafeMutableRawPointer(mutating: view.baseAddress) else { return }
        // Decoding only reads it, and copies what it keeps.
        try request.merge(serializedBytes: Data(bytesNoCopy: start, count: view.count, deallocator: .none))
      }
    } catch {
      throw MirrorRefusal.invalid("the request is malformed: \(error)")
    }
    return (request.mirror, try request.parts.map(PartitionCopy.init))
  }

  @Sendable private func copyOffsets(_ request: Proglog_Admin_V1_CopyOffsetsRequest, _ call: RPCCall) throws(RPCStatus)
  {
    let offsets = try valid { try request.offsets.map(MirroredOffset.init) }
    admin.copy(offsets, of: request.mirror, promoting: nil, for: call.caller, answering(call))
  }

  @Sendable private func copyQueueStarts(
    _ request: Proglog_Admin_V1_CopyQueueStartsRequest, _ call: RPCCall
  ) throws(RPCStatus) {
    let starts = try valid { try request.starts.map(MirroredOffset.init) }
    admin.copy(queueStarts: starts, of: request.mirror, for: call.caller) { result in
      guard !call.isEnded else { return }
      switch result {
      case .success(let refusals):
        call.respond(with: Proglog_Admin_V1_CopyQueueStartsResponse.with { $0.refusals = refusals })
      case .failure(let error): call.finish(RPCStatus(error))
      }
    }
  }

  @Sendable private func promote(_ request: Proglog_Admin_V1_PromoteTopicsRequest, _ call: RPCCall) throws(RPCStatus) {
    let offsets = try valid { try request.offsets.map(MirroredOffset.init) }
    let ends = try valid { try request.topics.map { (try TopicID(message: $0.id), $0.endOffsets.map { Offset($0) }) } }
    admin.copy(offsets, of: request.mirror, promoting: Dictionary(ends) { $1 }, for: call.caller, answering(call))
  }

  @Sendable private func report(_ request: Proglog_Admin_V1_ReportMirrorRequest, _ call: RPCCall) {
    admin.report(MirrorReport(request.report), of: request.mirror, for: call.caller, answering(call))
  }

  private func valid<Value>(_ decode: () throws -> Value) throws(RPCStatus) -> Value {
    do { return try decode() } catch { throw RPCStatus(.invalidArgument, "\(error)") }
  }

  private func answering(_ call: RPCCall) -> MirrorAdmin.Completion {
    { result in
      guard !call.isEnded else { return }
      switch result {
      case .success: call.respond(with: Proglog_Admin_V1_MirrorResponse())
      case .failure(let error): call.finish(RPCStatus(error))
      }
    }
  }
}
