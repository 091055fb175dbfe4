package import Broker
import LogFormat
import ProgLogAPI
package import RPCServer
import ReplicaInterface
import SwiftProtobuf

/// The methods for the limits of the replicated tables, served on the event loop that owns the log.
package struct LimitService: Sendable {
  private let limits: TableLimits

  package init(limits: TableLimits) { self.limits = limits }

  package var methods: [RPCMethod] {
    [
      .unary("/\(AdminService.name)/GetLimits", decoding: get),
      .unary("/\(AdminService.name)/GetTableUse", decoding: getFromLeader),
      .unary("/\(AdminService.name)/SetLimits", decoding: set),
    ]
  }

  @Sendable private func get(_ request: Proglog_Admin_V1_GetLimitsRequest, _ call: RPCCall) {
    limits.show(answering(call))
  }

  @Sendable private func getFromLeader(_ request: Proglog_Admin_V1_GetLimitsRequest, _ call: RPCCall) {
    limits.showAsLeader(for: call.caller, answering(call))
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
      case .success(let (uses, isLeader)):
        var response = Proglog_Admin_V1_LimitsResponse()
        for use in uses {
          let table = Proglog_Admin_V1_LimitsResponse.Table(use)
          switch use.team == nil ? BoundedTable(rawValue: use.table) : nil {
          case .producers: response.producerPairs = table
          case .groups: response.groupBytes = table
          case .transactions: response.transactionBytes = table
          default: if isLeader { response.others.append(table) }
          }
        }
        call.respond(with: response)
      }
    }
  }
}

extension Proglog_Admin_V1_LimitsResponse.Table {
  fileprivate init(_ use: TableUse) {
    self.init()
    name = use.table
    team = use.team ?? ""
    unit = use.unit
    used = UInt64(clamping: use.used)
    limit = UInt64(clamping: use.limit ?? 0)
    if let lower = use.memoryLimit { memoryLimit = UInt64(clamping: lower) }
  }
}
