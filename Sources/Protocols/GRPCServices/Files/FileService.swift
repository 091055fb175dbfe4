import Authorization
import Broker
import CommitLog
import FoundationEssentials
import LogFormat
import NIOCore
import ProgLogAPI
package import RPCServer
package import ReplicaInterface
import ReplicatedState
import SwiftProtobuf

/// `proglog.admin.v1.Files`, served on the event loop of the replica.
package struct FileService: Sendable {
  static let name = "proglog.admin.v1.Files"

  private let files: any LocalFiles

  package init(files: any LocalFiles) { self.files = files }

  package var methods: [RPCMethod] {
    [
      .unary("/\(Self.name)/GetFiles", decoding: getFiles), .unary("/\(Self.name)/ReadFile", decoding: readFile),
      .unary("/\(Self.name)/VerifyFile", decoding: verifyFile),
      .unary("/\(Self.name)/VerifyEntries", decoding: verifyEntries),
      .unary("/\(Self.name)/ReadLog", decoding: readLog),
      .unary("/\(Self.name)/ExchangeRetentionNote", decoding: exchange),
    ]
  }

  @Sendable private func getFiles(_ request: Proglog_Admin_V1_GetFilesRequest, _ call: RPCCall) {
    answer(call, with: files.report(withNames: request.withNames)) { $0.message }
  }

  @Sendable private func readFile(_ request: Proglog_Admin_V1_ReadFileRequest, _ call: RPCCall) throws(RPCStatus) {
    try checkMayReadFiles(call)
    answer(call, with: files.readFile(named: request.name, at: request.position)) { part in
      Proglog_Admin_V1_ReadFileResponse.with { $0.content = part.withUnsafeReadableBytes { Data($0) } }
    }
  }

  @Sendable private func readLog(_ request: Proglog_Admin_V1_ReadLogRequest, _ call: RPCCall) throws(RPCStatus) {
    try checkMayReadFiles(call)
    answer(call, with: files.read(LogPart.Request(request))) { $0.message }
  }

  @Sendable private func verifyFile(_ request: Proglog_Admin_V1_VerifyFileRequest, _ call: RPCCall) {
    answer(call, with: files.verifyFile(named: request.name)) { damage in
      Proglog_Admin_V1_VerifyFileResponse.with { $0.damage = damage ?? "" }
    }
  }

  @Sendable private func verifyEntries(_ request: Proglog_Admin_V1_VerifyEntriesRequest, _ call: RPCCall) {
    let verified = files.verifyEntries(from: LogIndex(request.firstIndex), before: LogIndex(request.endIndex))
    answer(call, with: verified) { found in
      Proglog_Admin_V1_VerifyEntriesResponse.with { ($0.endIndex, $0.checksum) = (found.end.rawValue, found.checksum) }
    }
  }

  @Sendable private func exchange(_ request: Proglog_Admin_V1_RetentionNote, _ call: RPCCall) throws(RPCStatus) {
    guard call.caller.identity?.profile != .client else {
      throw RPCStatus(.permissionDenied, "only members exchange notes; call SetHold or EndHold")
    }
    answer(call, with: files.exchange(RetentionNote(request), of: request.clusterID)) {
      $0.message(of: request.clusterID)
    }
  }

  private func checkMayReadFiles(_ call: RPCCall) throws(RPCStatus) {
    guard call.caller.identity?.profile == .client else { return }
    throw RPCStatus(
      .permissionDenied, "only members read the log's files, because a file has the records of many topics")
  }

  private func answer<Value: Sendable>(
    _ call: RPCCall, with value: EventLoopFuture<Value>, encode: @escaping (Value) -> some SwiftProtobuf.Message
  ) {
    value.assumeIsolated().whenComplete { result in
      guard !call.isEnded else { return }
      switch result {
      case .success(let value): call.respond(with: encode(value))
      case .failure(let error): call.finish(Self.status(of: error))
      }
    }
  }

  private static func status(of error: any Error) -> RPCStatus {
    switch error as? LocalFilesError {
    case .noSuchFile: return RPCStatus(.notFound, "\(error)")
    case .wrongCluster: return .admin(.failedPrecondition, .wrongCluster, "\(error)")
    case nil: break
    }
    let code: RPCStatus.Code =
      switch error as? LogError {
      case .indexOutOfRange: .outOfRange
      case .damaged: .dataLoss
      default: .unavailable
      }
    return RPCStatus(code, (error as? LogError)?.finding ?? "\(error)")
  }
}
