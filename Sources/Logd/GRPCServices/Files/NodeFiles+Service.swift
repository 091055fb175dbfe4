import Authorization
import CommitLog
import FoundationEssentials
import NIOCore
import NIOPosix
import ProgLogAPI
import RPCServer
import Raft
import SwiftProtobuf
import Synchronization

/// `proglog.admin.v1.Files`, served on the event loop of the replica.
extension NodeFiles {
  private static let partBytes = 1 << 20
  /// What one call of VerifyEntries reads: a second of a slow disk.
  private static let verifiedBytes = 64 << 20

  var methods: [RPCMethod] {
    let service = "/proglog.admin.v1.Files"
    return [
      .unary("\(service)/GetFiles", decoding: getFiles), .unary("\(service)/ReadFile", decoding: readFile),
      .unary("\(service)/VerifyFile", decoding: verifyFile),
      .unary("\(service)/VerifyEntries", decoding: verifyEntries), .unary("\(service)/ReadLog", decoding: readLog),
    ]
  }

  func describe(at time: Timestamp) -> Proglog_Admin_V1_GetFilesResponse {
    let (report, files) = (keeper.report, log.merged.files)
    return .with { response in
      (response.incarnation, response.time) = (replica.peer.incarnation.hexadecimal, time.microseconds)
      (response.freeBytes, response.diskBytes) = disk
      if let generation = report.completeAt { response.completeAt = generation.rawValue }
      response.point = report.point.rawValue
      switch report.outcome {
      case .failed(let why): response.failure = why
      case .made(let made):
        var bytes = ByteBuffer()
        bytes.writeFiles(made)
        response.made = Data(bytes.readableBytesView)
      }
      (response.files, response.fileBytes) = (UInt32(files.count), files.reduce(0) { $0 + $1.bytes })
      (response.lackingFiles, response.segments) = (UInt32(log.merged.lacking.count), UInt32(log.segmentCount))
      response.damagedSegments = UInt32(log.damage.count)
      if let entries = log.firstSegment {
        (response.firstIndex, response.firstSegmentEnd) = (entries.lowerBound.rawValue, entries.upperBound.rawValue)
      }
      response.activity = activity.withLock { $0 }
    }
  }

  @Sendable private func getFiles(_ request: Proglog_Admin_V1_GetFilesRequest, _ call: RPCCall) {
    let time = replica.believedTime
    answer(call) { [self] in
      var response = describe(at: time)
      if request.withNames { response.names = log.merged.files.map(\.name) }
      return response
    }
  }

  @Sendable private func readFile(_ request: Proglog_Admin_V1_ReadFileRequest, _ call: RPCCall) throws(RPCStatus) {
    try checkIsMember(call)
    let file = try file(named: request.name)
    answer(call) { [log] in
      let part = try log.merged.read(file, at: request.position, count: Self.partBytes)
      return Proglog_Admin_V1_ReadFileResponse.with { $0.content = Data(part.readableBytesView) }
    }
  }

  @Sendable private func readLog(_ request: Proglog_Admin_V1_ReadLogRequest, _ call: RPCCall) throws(RPCStatus) {
    try checkIsMember(call)
    let committed = replica.state.readable.end.nextIndex
    answer(call) { [log] in try log.part(LogPart.Request(request), before: committed).message }
  }

  private func checkIsMember(_ call: RPCCall) throws(RPCStatus) {
    guard (call.peer.identity as? Principal)?.identity.profile == .client else { return }
    throw RPCStatus(
      .permissionDenied, "only members read the log's files, because a file has the records of many topics")
  }

  @Sendable private func verifyFile(_ request: Proglog_Admin_V1_VerifyFileRequest, _ call: RPCCall) throws(RPCStatus) {
    let file = try file(named: request.name)
    answer(call) { [log] in
      var response = Proglog_Admin_V1_VerifyFileResponse()
      do throws(LogError) { try log.merged.verify(file) } catch {
        let damage =
          if case .damaged(_, let position, let what) = error { "at byte \(position), \(what)" } else { "\(error)" }
        if log.merged.files.contains(file) { response.damage = damage }
      }
      return response
    }
  }

  @Sendable private func verifyEntries(_ request: Proglog_Admin_V1_VerifyEntriesRequest, _ call: RPCCall) {
    answer(call) { [log] in
      var (response, bytes) = (Proglog_Admin_V1_VerifyEntriesResponse.with { $0.endIndex = request.firstIndex }, 0)
      var entries: ArraySlice<RecordBatch> = []
      while response.endIndex < request.endIndex, bytes < Self.verifiedBytes {
        if entries.isEmpty {
          entries = try log.readStored(from: LogIndex(response.endIndex), maximumBytes: Self.partBytes)[...]
        }
        guard let entry = entries.popFirst() else { break }
        response.checksum = entry.buffer.withUnsafeReadableBytes { CRC32C.checksum($0, continuing: response.checksum) }
        response.endIndex += 1
        bytes += entry.byteCount
      }
      try log.verifyCheckpoints(of: LogIndex(request.firstIndex)..<LogIndex(response.endIndex))
      return response
    }
  }

  /// A name only ever selects among the manifest's files; it never becomes a path.
  private func file(named name: String) throws(RPCStatus) -> MergedFile {
    let point = MergedFile.point(inName: name)
    guard
      let file = (replica.state.topics.readable.manifest.files + log.merged.files).first(where: {
        $0.point == point && $0.name == name
      })
    else { throw RPCStatus(.notFound, "this node has no such merged file; a merge may have replaced it") }
    return file
  }

  private func answer(_ call: RPCCall, _ work: @escaping @Sendable () throws -> some SwiftProtobuf.Message) {
    threads.runIfActive(eventLoop: call.eventLoop, work).assumeIsolated().whenComplete { result in
      guard !call.isEnded else { return }
      switch result {
      case .success(let response): call.respond(with: response)
      case .failure(let error):
        let code: RPCStatus.Code =
          switch error as? LogError {
          case .indexOutOfRange: .outOfRange
          case .damaged: .dataLoss
          default: .unavailable
          }
        call.finish(RPCStatus(code, (error as? LogError)?.finding ?? "\(error)"))
      }
    }
  }
}
