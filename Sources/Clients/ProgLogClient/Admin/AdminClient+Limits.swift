import GRPCCore
package import ProgLogAPI

/// The limits of the tables of producers, groups and transactions.
extension AdminClient {
  /// The leader answers.
  package func limits(at address: NodeAddress) async throws -> Proglog_Admin_V1_LimitsResponse {
    try await self.repeatable {
      try await self.call(address, changes: false) { try await $0.getTableUse(.init(), options: $1) }
    }
  }

  /// Sets the limits that are not `nil` and leaves the others unchanged.
  package func setLimits(
    producerPairs: UInt64? = nil, groupBytes: UInt64? = nil, transactionBytes: UInt64? = nil, at address: NodeAddress
  ) async throws -> Proglog_Admin_V1_LimitsResponse {
    var request = Proglog_Admin_V1_SetLimitsRequest()
    if let producerPairs { request.producerPairs = producerPairs }
    if let groupBytes { request.groupBytes = groupBytes }
    if let transactionBytes { request.transactionBytes = transactionBytes }
    return try await self.repeatable {
      try await self.call(address, changes: true) { [request] in try await $0.setLimits(request, options: $1) }
    }
  }
}
