import GRPCCore
import GRPCNIOTransportHTTP2Posix
package import ProgLogAPI
import SwiftProtobuf

/// The merged files and segments of one node.
extension AdminClient {
  private typealias FileStub = Proglog_Admin_V1_Files.Client<HTTP2ClientTransport.Posix>

  package func files(at address: NodeAddress, withNames: Bool = false) async throws -> Proglog_Admin_V1_GetFilesResponse
  {
    try await self.callFiles(address) { try await $0.getFiles(.with { $0.withNames = withNames }, options: $1) }
  }

  /// Hands `write` the parts of a file in order, each with its position, until there are no more or they have that many bytes.
  package func readFile(
    _ name: String, bytes: UInt64, at address: NodeAddress,
    _ write: @escaping @Sendable ([UInt8], UInt64) async throws -> Void
  ) async throws {
    try await self.callFiles(address) { files, options in
      var request = Proglog_Admin_V1_ReadFileRequest.with { $0.name = name }
      while request.position < bytes {
        let part = Array(try await files.readFile(request, options: options).content)
        guard !part.isEmpty else { return }
        try await write(part, request.position)
        request.position += UInt64(part.count)
      }
    }
  }

  /// - Parameter maximumBytes: of the answer.
  package func readLog(
    _ request: Proglog_Admin_V1_ReadLogRequest, maximumBytes: Int, at address: NodeAddress
  ) async throws -> Proglog_Admin_V1_ReadLogResponse {
    try await self.callFiles(address) { files, defaults in
      var options = defaults
      // grpc-swift's transport bounds answers by the limit for requests.
      (options.maxRequestMessageBytes, options.maxResponseMessageBytes) = (maximumBytes, maximumBytes)
      return try await files.readLog(request, options: options)
    }
  }

  /// Returns a description of the file's damage; `nil`: it is intact, or a merge has replaced it.
  package func verifyFile(_ name: String, at address: NodeAddress) async throws -> String? {
    try await self.callFiles(address) { files, options in
      do {
        let damage = try await files.verifyFile(.with { $0.name = name }, options: options).damage
        return damage.isEmpty ? nil : damage
      } catch let error as RPCError where error.code == .notFound { return nil }
    }
  }

  /// `nil`: the node no longer has the first of them in its segments.
  package func verifyEntries(
    _ entries: Range<UInt64>, at address: NodeAddress
  ) async throws -> Proglog_Admin_V1_VerifyEntriesResponse? {
    try await self.callFiles(address) { files, options in
      do {
        return try await files.verifyEntries(
          .with { ($0.firstIndex, $0.endIndex) = (entries.lowerBound, entries.upperBound) }, options: options)
      } catch let error as RPCError where error.code == .outOfRange { return nil }
    }
  }

  private func callFiles<Result: Sendable>(
    _ address: NodeAddress, _ body: @escaping @Sendable (FileStub, CallOptions) async throws -> Result
  ) async throws -> Result {
    try await self.connect(address, changes: false) { connection, options in
      try await body(FileStub(wrapping: connection), options)
    }
  }
}
