import NIOCore
package import RPCServer
package import SwiftProtobuf

extension RPCMethod {
  /// A method whose request is decoded by generated code; what `answer` throws is the call's status.
  package static func unary<Request: SwiftProtobuf.Message>(
    _ path: String, decoding answer: @escaping @Sendable (Request, RPCCall) throws(RPCStatus) -> Void
  ) -> RPCMethod {
    .unary(path) { bytes, call in
      let request: Request
      do {
        request = try Request(serializedBytes: Array(bytes.readableBytesView))
      } catch {
        return call.finish(RPCStatus(.invalidArgument, "the request is malformed: \(error)"))
      }
      do throws(RPCStatus) {
        try answer(request, call)
      } catch {
        call.finish(error)
      }
    }
  }
}

extension RPCCall {
  /// Answers a unary call.
  package func respond(with message: some SwiftProtobuf.Message) { respond(encoded: message.encodedAsResponse()) }

  func respond(encoded: Result<ByteBuffer, RPCStatus>) {
    switch encoded {
    case .success(let bytes): respond(bytes)
    case .failure(let status): finish(status)
    }
  }
}

extension SwiftProtobuf.Message {
  func encodedAsResponse() -> Result<ByteBuffer, RPCStatus> {
    Result { ByteBuffer(bytes: try serializedBytes() as [UInt8]) }
      .mapError { RPCStatus(.internal, "the response could not be encoded: \($0)") }
  }
}
