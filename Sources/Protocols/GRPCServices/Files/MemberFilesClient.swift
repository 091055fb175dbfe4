package import CommitLog
import LogFormat
package import NIOCore
import ProgLogAPI
package import ProgLogClient
package import ReplicaInterface

/// Calls the ``FileService`` of other members.
package struct MemberFilesClient: MemberFiles {
  /// An entry, or the state of a log, has less.
  private static let maximumPartBytes = 1 << 30

  private let security: ClientSecurity
  private let connections: MemberConnections

  package init(security: ClientSecurity, connections: MemberConnections) {
    self.security = security
    self.connections = connections
  }

  package func report(from address: String, timeout: Duration) async throws -> MemberReport {
    MemberReport(try await client(timeout).files(at: NodeAddress(parsing: address)))
  }

  package func read(
    _ file: MemberFile, from address: String, timeout: Duration,
    write: @escaping @Sendable (ByteBuffer, UInt64) async throws -> Void
  ) async throws {
    try await bulkClient(timeout).readFile(file.name, bytes: file.maximumBytes, at: NodeAddress(parsing: address)) {
      try await write(ByteBuffer(bytes: $0), $1)
    }
  }

  package func read(_ request: LogPart.Request, from address: String, timeout: Duration) async throws -> LogPart {
    try LogPart(
      await bulkClient(timeout).readLog(
        request.message, maximumBytes: Self.maximumPartBytes, at: NodeAddress(parsing: address)))
  }

  package func exchange(
    _ note: RetentionNote, of cluster: String, with address: String, timeout: Duration
  ) async throws -> NoteReceipt {
    NoteReceipt(try await client(timeout).exchange(.init(note, of: cluster), at: NodeAddress(parsing: address)))
  }

  private func client(_ timeout: Duration) -> AdminClient {
    AdminClient(timeout: timeout, security: security, connections: connections)
  }

  /// Each transfer has a connection of its own, so that no forwarded request waits behind its bytes.
  private func bulkClient(_ timeout: Duration) -> AdminClient { AdminClient(timeout: timeout, security: security) }
}
