import Authorization
import Basics
import Broker
import FoundationEssentials
import GRPCServices
import Logging
import NIOCore
import NIOPosix
import ProgLogAPI
import RPCServer

/// Serves `OverrideFile`, by which a revocation reaches a server whose kubelet has stopped.
struct FileOverrideService: Sendable {
  let mounted: MountedFiles
  let hasTLS: Bool
  /// Compiling a policy takes too long for the event loop.
  let readers: NIOThreadPool
  let eventLoop: any EventLoop
  let logger: Logger

  var method: RPCMethod { .unary("/\(AdminService.name)/OverrideFile", decoding: override) }

  @Sendable private func override(_ request: Proglog_Admin_V1_OverrideFileRequest, _ call: RPCCall) throws(RPCStatus) {
    guard let file = ReloadedFile(rawValue: request.name) else {
      let names = ReloadedFile.allCases.map(\.rawValue).joined(separator: ", ")
      throw RPCStatus(.invalidArgument, "name: it must be one of \(names)")
    }
    guard request.contents.count == (file == .rules ? 2 : 1) else {
      throw RPCStatus(.invalidArgument, "contents: send the model and the policy for rules, and otherwise one file")
    }
    // The rules must not be replaced by somebody whom they restrict.
    guard !hasTLS || call.caller.identity?.profile == .admin else {
      throw RPCStatus(.permissionDenied, "overriding a file needs a certificate of the profile admin")
    }
    guard let override = mounted.overrides[file] else {
      throw RPCStatus(.failedPrecondition, "Kubernetes has not mounted this node's \(file.rawValue): edit the file")
    }
    let done = readers.runIfActive(eventLoop: eventLoop) { try override(request.contents.map { Array($0) }) }
    done.assumeIsolated().whenComplete { result in
      if case .failure(let error) = result {
        if !call.isEnded { call.finish(RPCStatus(.invalidArgument, "\(file.rawValue): \(error)")) }
        return
      }
      logger.notice("a file is overridden until the kubelet updates it", metadata: ["file": "\(file.rawValue)"])
      if !call.isEnded { call.respond(with: Proglog_Admin_V1_OverrideFileResponse()) }
    }
  }
}
