import GRPCCore
package import ProgLogAPI
import SwiftProtobuf

/// What tools look at, and applications do not.
extension ProgLogClient {
  /// The partitions that the members of a group read.
  package func assignments(group: String) async throws -> [Proglog_Admin_V1_ListAssignmentsResponse.Assignment] {
    let request = Proglog_Admin_V1_ListAssignmentsRequest.with { $0.group = group }
    return try await self.routed(.leader) { node, options in
      try await node.groups.listAssignments(request, options: options).assignments
    }
  }

  package func openTransactions() async throws -> [Proglog_Admin_V1_OpenTransaction] {
    try await self.routed(.leader) { node, options in
      try await Proglog_Admin_V1_Transactions.Client(wrapping: node.connection)
        .listOpenTransactions(.init(), options: options).transactions
    }
  }

  /// One answer of records. Unlike a consumer it reads nothing ahead, which suits a caller that jumps about.
  package func fetch(_ request: Log_V2_ConsumeRequest) async throws -> Log_V2_ConsumeResponse {
    try await self.routed(.reader, requested: request.offset) { node, options in
      try await ProgLogError.explainingMissingTopics { try await node.topics.consume(request, options: options) }
    }
  }
}
