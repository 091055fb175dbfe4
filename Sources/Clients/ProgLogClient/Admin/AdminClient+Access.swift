import GRPCCore
import GRPCNIOTransportHTTP2Posix
package import ProgLogAPI
import SwiftProtobuf

/// The ACLs and SCRAM users in the log. Every node lists them, and only the leader changes them.
extension AdminClient {
  package typealias ACL = Proglog_Admin_V1_Acl
  private typealias AccessStub = Proglog_Admin_V1_Access.Client<HTTP2ClientTransport.Posix>

  /// The maximum size of a listing: the table holds up to 8 MiB, and a message takes more bytes than the table does.
  private static let maximumListingBytes = 16 << 20

  /// - Parameter filter: its fields that are empty or unspecified select any value.
  package func acls(_ filter: ACL = ACL(), at address: NodeAddress) async throws -> [ACL] {
    try await self.repeatable {
      try await self.callAccess(address, changes: false) {
        try await $0.listAcls(.with { $0.filter = filter }, options: $1).acls
      }
    }
  }

  /// Adds all of them or none. One that exists already is no error.
  package func createACLs(_ acls: [ACL], at address: NodeAddress) async throws {
    try await self.repeatable {
      try await self.callAccess(address, changes: true) {
        _ = try await $0.createAcls(.with { $0.acls = acls }, options: $1)
      }
    }
  }

  /// - Returns: the ACLs that were removed.
  package func deleteACLs(_ filters: [ACL], at address: NodeAddress) async throws -> [ACL] {
    try await self.callAccess(address, changes: true) {
      try await $0.deleteAcls(.with { $0.filters = filters }, options: $1).deleted
    }
  }

  /// By name, without salts and keys.
  package func users(at address: NodeAddress) async throws -> [Proglog_Admin_V1_ScramUser] {
    try await self.repeatable {
      try await self.callAccess(address, changes: false) { try await $0.listUsers(.init(), options: $1).users }
    }
  }

  /// Creates a user, or replaces all of its credentials.
  package func setUser(
    _ name: String, credentials: [Proglog_Admin_V1_ScramCredential], at address: NodeAddress
  ) async throws {
    let request = Proglog_Admin_V1_SetUserRequest.with { ($0.user.name, $0.user.credentials) = (name, credentials) }
    try await self.repeatable {
      try await self.callAccess(address, changes: true) { _ = try await $0.setUser(request, options: $1) }
    }
  }

  package func deleteUser(_ name: String, at address: NodeAddress) async throws {
    try await self.callAccess(address, changes: true) {
      _ = try await $0.deleteUser(.with { $0.name = name }, options: $1)
    }
  }

  package func quotas(at address: NodeAddress) async throws -> [Proglog_Admin_V1_Quota] {
    try await self.repeatable {
      try await self.callAccess(address, changes: false) { try await $0.listQuotas(.init(), options: $1).quotas }
    }
  }

  /// The rights that a user has to a resource, and why.
  package func checkAccess(
    _ request: Proglog_Admin_V1_CheckAccessRequest, at address: NodeAddress
  ) async throws -> Proglog_Admin_V1_CheckAccessResponse {
    try await self.repeatable {
      try await self.callAccess(address, changes: false) {
        try await $0.checkAccess(request, options: $1)
      }
    }
  }

  private func callAccess<Result: Sendable>(
    _ address: NodeAddress, changes: Bool,
    _ body: @escaping @Sendable (AccessStub, CallOptions) async throws -> Result
  ) async throws -> Result {
    try await self.connect(address, changes: changes) { connection, options in
      var options = options
      // The transport bounds the messages of both directions by the limit for requests.
      (options.maxRequestMessageBytes, options.maxResponseMessageBytes) = (
        Self.maximumListingBytes, Self.maximumListingBytes
      )
      return try await body(AccessStub(wrapping: connection), options)
    }
  }
}
