import NIOCore
import ProgLogAPI
package import RPCServer

extension RPCMethod {
  /// Returns the same method for calls that may name their ``Destination``.
  ///
  /// - Parameter clusterID: returns this node's cluster, on the handlers' event loop.
  package func addressed(
    to member: String, in clusterID: @escaping @Sendable () -> String?, relay: MemberRelay
  ) -> RPCMethod {
    let introduces = path == "/\(LogService.name)/GetServers"
    return RPCMethod(path, kind) { [self] call in
      if let wanted = call.metadata.first(Destination.clusterKey), let own = clusterID(), wanted != own {
        return Refusal(call, .unexpectedCluster(own, wanted: wanted))
      }
      let addressee = call.metadata.first(Destination.memberKey)
      if addressee != nil, !MemberRelay.paths.contains(path) {
        return Refusal(call, RPCStatus(.invalidArgument, "\(path) takes no \(Destination.memberKey): leave it out"))
      }
      if let addressee, addressee != member {
        return RPCMethod.unary(path) { relay.pass($0, of: $1, to: addressee) }.makeHandler(call)
      }
      if introduces || addressee != nil { call.introduce(member, of: clusterID()) }
      return makeHandler(call)
    }
  }
}

private final class Refusal: RPCCallHandler {
  init(_ call: RPCCall, _ status: RPCStatus) { call.finish(status) }

  func receive(_ message: ByteBuffer) {}

  func receiveEnd() {}
}

extension RPCCall {
  /// Tells the caller who answers.
  func introduce(_ member: String, of clusterID: String?) {
    var metadata = RPCMetadata()
    // Names and IDs have only characters that metadata allows.
    try? metadata.add(member, for: Destination.memberKey)
    if let clusterID { try? metadata.add(clusterID, for: Destination.clusterKey) }
    sendInitialMetadata(metadata)
  }
}

extension RPCStatus {
  fileprivate static func unexpectedCluster(_ own: String, wanted: String) -> RPCStatus {
    RPCStatus(
      .failedPrecondition, "it belongs to cluster \(own), not to cluster \(wanted)",
      details: [errorInfo(Destination.unexpectedCluster, [AdminMetadata.clusterID: own])])
  }
}
