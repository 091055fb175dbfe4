import GRPCCore
import GRPCNIOTransportHTTP2Posix
package import ProgLogAPI

extension AdminClient {
  /// Passes a request of a Kafka client on to the leader. Only members may call it.
  package func forward(
    _ request: Proglog_Admin_V1_ForwardKafkaRequestRequest, to address: NodeAddress
  ) async throws -> Proglog_Admin_V1_ForwardKafkaRequestResponse {
    try await self.connect(address, changes: true) { connection, options in
      try await Proglog_Admin_V1_Topics.Client(wrapping: connection).forwardKafkaRequest(request, options: options)
    }
  }
}
