package import Broker
import LogFormat
import ProgLogAPI
package import RPCServer
import ReplicatedState
import SwiftProtobuf

/// The methods for the limits of the replicated tables, served on the event loop that owns the log.
package struct LimitService: Sendable {
  private let limits: TableLimits

  package init(limits: TableLimits) { self.limits = limits }

  package var methods: [RPCMethod] {
    [
      .unary("/\(AdminService.name)/GetLimits", decoding: get),
      .unary("/\(AdminService.name)/SetLimits", decoding: set),
    ]
  }

  @Sendable private func get(_ request: Proglog_Admin_V1_GetLimitsRequest, _ call: RPCCall) {
    limits.show(answering(call))
  }

  @Sendable private func set(_ request: Proglog_Admin_V1_SetLimitsRequest, _ call: RPCCall) {
    limits.set(
      producerPairs: request.hasProducerPairs ? Int(clamping: request.producerPairs) : nil,
      groupBytes: request.hasGroupBytes ? Int(clamping: request.groupBytes) : nil,
      transactionBytes: request.hasTransactionBytes ? Int(clamping: request.transactionBytes) : nil, for: call.caller,
      answering(call))
  }

  private func answering(_ call: RPCCall) -> TableLimits.Completion {
    { result in
      guard !call.isEnded else { return }
      switch result {
      case .failure(let error): call.finish(RPCStatus(error))
      case .success(let (used, limits)):
        func table(_ field: KeyPath<StateLimits, Int>) -> Proglog_Admin_V1_LimitsResponse.Table {
          .with { ($0.used, $0.limit) = (UInt64(used[keyPath: field]), UInt64(limits[keyPath: field])) }
        }
        var response = Proglog_Admin_V1_LimitsResponse()
        response.producerPairs = table(\.producerPairs)
        response.groupBytes = table(\.groupBytes)
        response.transactionBytes = table(\.transactionBytes)
        call.respond(with: response)
      }
    }
  }
}
