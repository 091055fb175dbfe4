import Authorization
import Logging
import NIOCore
import RPCServer
import Raft
import SwiftProtobuf

/// Notes what an administrator, or a node, has asked for, and answers.
struct AdministrationLog: Sendable {
  let logger: Logger

  /// - Parameter operation: what was asked for: "remove b".
  func finish(_ call: RPCCall, _ operation: String, _ result: Result<some SwiftProtobuf.Message, RPCStatus>) {
    var refusal: String?
    if case .failure(let refused) = result { refusal = refused.message }
    note(operation, of: call.peer.identity as? Principal, at: call.peer.remoteAddress, refusal: refusal)
    // A call that its client gave up was carried out all the same; nobody is there to be told.
    guard !call.isEnded else { return }
    switch result {
    case .success(let response): call.respond(with: response)
    case .failure(let refused): call.finish(refused)
    }
  }

  /// - Parameter refusal: why it was not done; nil: it was.
  func note(_ operation: String, of caller: Principal?, at address: SocketAddress?, refusal: String?) {
    var metadata: Logger.Metadata = ["what": "\(operation)", "from": "\(address.map { "\($0)" } ?? "unknown")"]
    // As the rules and "permission denied" name it. Without TLS nobody says who it is.
    metadata["subject"] = caller.map { "\($0.identity.subject)" }
    metadata["why"] = refusal.map { "\($0)" }
    logger.notice(refusal == nil ? "administration: done" : "administration: refused", metadata: metadata)
  }
}
