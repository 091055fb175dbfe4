import Broker
import RPCServer
import SwiftProtobuf

extension RPCCall {
  /// Answers FindOffset of either version.
  ///
  /// - Parameter askedTime: in the request's unit, for the message of an error.
  func respond(
    withOffsetAt position: StartPosition, in partition: Partition, askedTime: Int64,
    _ encode: @escaping (FoundOffset) -> some SwiftProtobuf.Message
  ) {
    partition.findOffset(position) { [self] result in
      guard !isEnded else { return }
      switch result {
      case .success(let found): respond(with: encode(found))
      case .failure(.timeNotFound(let error)):
        finish(RPCStatus(.unavailable, "the offset at time \(askedTime) could not be found: \(error)"))
      case .failure(let error): finish(RPCStatus(error))
      }
    }
  }
}
