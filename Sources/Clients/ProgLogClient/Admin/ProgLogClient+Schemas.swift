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
  /// - Returns: nil if the servers' release or the cluster's version has no registry.
  package func callRegistry(method: String, target: String, body: [UInt8]) async throws -> (status: Int, body: [UInt8])?
  {
    var request = Proglog_Admin_V1_RegistryRequest()
    request.method = method
    request.target = target
    request.body = Data(body)
    let isRead = method == "GET"
    var hasLostAnswer = false
    do {
      let response = try await self.routed(
        isRead ? .reader : .leader, appends: isRead ? nil : 0, onLostAnswer: { hasLostAnswer = true },
        { [request] node, options in
          let stub = Proglog_Admin_V1_Schemas.Client(wrapping: node.connection)
          let response = try await isRead ? stub.get(request, options: options) : stub.call(request, options: options)
          guard response.status == 503 else { return response }
          throw try CheckedJSON.decode(RegistryOutage.self, from: response.body).error
        })
      // The attempt whose answer was lost has left nothing to delete.
      if hasLostAnswer, method == "DELETE", response.status == 404 { return (200, Array("null".utf8)) }
      return (Int(response.status), Array(response.body))
    } catch ProgLogError.server(let error) where error.code == "UNIMPLEMENTED" {
      return nil
    }
  }
}

/// The body of a registry's answer with status 503.
private struct RegistryOutage: Decodable {
  private enum CodingKeys: String, CodingKey {
    case code = "error_code"
    case message
  }

  /// The cluster's version is too low, which no further attempt changes.
  private static let needsUpgrade = 50301

  let code: Int
  let message: String

  var error: RPCError {
    RPCError(code: self.code == Self.needsUpgrade ? .unimplemented : .unavailable, message: self.message)
  }
}
