import Basics
import GRPCCore
import ProgLogAPI

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

extension ProgLogClient {
  /// Makes a request of Confluent's API to the cluster's schema registry, and repeats it while failures pass.
  ///
  /// - Parameter target: the path and the query, percent-encoded. A deletion must name its version by number.
  package func callRegistry(method: String, target: String, body: [UInt8]) async throws -> (status: Int, body: [UInt8])
  {
    var request = Proglog_Admin_V1_RegistryRequest()
    request.method = method
    request.target = target
    request.body = Data(body)
    let isRead = method == "GET"
    var hasLostAnswer = false
    let response = try await self.routed(
      isRead ? .reader : .leader, appends: isRead ? nil : 0, onLostAnswer: { hasLostAnswer = true },
      { [request] node, options in
        let stub = Proglog_Admin_V1_Schemas.Client(wrapping: node.connection)
        let response = try await isRead ? stub.get(request, options: options) : stub.call(request, options: options)
        guard response.status == 503 else { return response }
        let outage = try CheckedJSON.decode(RegistryOutage.self, from: response.body)
        throw RPCError(code: .unavailable, message: outage.message)
      })
    // The attempt whose answer was lost has left nothing to delete.
    if hasLostAnswer, method == "DELETE", response.status == 404 { return (200, Array("null".utf8)) }
    return (Int(response.status), Array(response.body))
  }
}

/// The body of a registry's answer with status 503.
private struct RegistryOutage: Decodable {
  let message: String
}
