package import GRPCCore
package import GRPCNIOTransportHTTP2Posix
package import ProgLogAPI
import SwiftProtobuf

/// The stub for topics that are copied from another cluster. Only the leader answers.
package typealias MirrorStub = Proglog_Admin_V1_Mirrors.Client<HTTP2ClientTransport.Posix>
/// For the ACLs and quotas that a mirror copies.
package typealias RightsStub = Proglog_Admin_V1_Access.Client<HTTP2ClientTransport.Posix>

extension CallOptions {
  /// The maximum size of a request or a response. The server has its own limit for requests, and a listing of all
  /// offsets fits.
  private static let maximumMirrorMessageBytes = 256 << 20

  fileprivate var forMirrors: CallOptions {
    var options = self
    options.maxRequestMessageBytes = Self.maximumMirrorMessageBytes
    options.maxResponseMessageBytes = Self.maximumMirrorMessageBytes
    return options
  }
}

extension AdminClient {
  package func describeMirror(
    _ name: String, at address: NodeAddress
  ) async throws -> Proglog_Admin_V1_DescribeMirrorResponse {
    try await self.repeatable {
      try await self.connect(address, changes: false) { connection, options in
        try await MirrorStub(wrapping: connection).describeMirror(
          .with { $0.mirror = name }, options: options.forMirrors)
      }
    }
  }
}

extension ProgLogClient {
  /// Calls the leader on a connection that stays open, and again while failures pass.
  package func callMirrors<Result: Sendable>(
    _ call: @escaping @Sendable (MirrorStub, CallOptions) async throws -> Result
  ) async throws -> Result {
    try await self.routed(.leader) { node, options in
      try await call(MirrorStub(wrapping: node.connection), options.forMirrors)
    }
  }

  /// As ``callMirrors(_:)``.
  package func callRights<Result: Sendable>(
    _ call: @escaping @Sendable (RightsStub, CallOptions) async throws -> Result
  ) async throws -> Result {
    try await self.routed(.leader) { node, options in
      try await call(RightsStub(wrapping: node.connection), options.forMirrors)
    }
  }
}
