import GRPCCore
import GRPCNIOTransportHTTP2Posix
package import ProgLogAPI

extension AdminClient {
  /// The metadata that has the subject of the client's certificate in Java's spelling, where that differs from the request's.
  package static let javaSubjectKey = "proglog-java-subject-bin"

  /// Passes a request of a Kafka client on to the leader. Only members may call it.
  package func forward(
    _ request: Proglog_Admin_V1_ForwardKafkaRequestRequest, javaSubject: String?, to address: NodeAddress
  ) async throws -> Proglog_Admin_V1_ForwardKafkaRequestResponse {
    let metadata: Metadata = javaSubject.map { [Self.javaSubjectKey: .binary(Array($0.utf8))] } ?? [:]
    return try await self.connect(address, changes: true) { connection, options in
      try await Proglog_Admin_V1_Topics.Client(wrapping: connection).forwardKafkaRequest(
        request, metadata: metadata, options: options)
    }
  }
}
