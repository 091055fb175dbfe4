import Broker
import NIOCore
import RPCServer
import SwiftProtobuf

extension LongWork {
  func request(for call: RPCCall) -> LongRequest {
    request(of: call.caller, isWanted: { !call.isEnded }, refuse: { call.finish(RPCStatus(.unavailable, $0)) })
  }
}

extension RPCCall {
  /// Answers a unary call. The message is made and encoded on another thread if there are many rows.
  func respond<Snapshot: Sendable, Response: SwiftProtobuf.Message>(
    as request: LongRequest, rows: Int, from snapshot: @escaping () -> Result<Snapshot, BrokerError>,
    _ response: @escaping @Sendable (Snapshot) -> Response
  ) {
    request.compute(rows: rows, from: snapshot) { snapshot in
      snapshot.mapError { RPCStatus($0) }.flatMap { response($0).encodedAsResponse() }
    } then: { [self] encoded in
      // A call that its client gave up was carried out all the same.
      if !isEnded { respond(encoded: encoded) }
    }
  }
}
