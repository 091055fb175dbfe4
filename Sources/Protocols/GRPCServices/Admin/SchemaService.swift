package import Broker
import FoundationEssentials
import ProgLogAPI
package import RPCServer
import RegistryCore

/// `proglog.admin.v1.Schemas`: the requests of the schema registry. Served on the event loop that owns the log.
package struct SchemaService: Sendable {
  package static let name = "proglog.admin.v1.Schemas"

  private let registry: Registry

  package init(registry: Registry) { self.registry = registry }

  package var methods: [RPCMethod] {
    [.unary("/\(Self.name)/Get", decoding: get), .unary("/\(Self.name)/Call", decoding: serve)]
  }

  @Sendable private func get(_ message: Proglog_Admin_V1_RegistryRequest, _ call: RPCCall) {
    var message = message
    message.method = "GET"
    serve(message, call)
  }

  @Sendable private func serve(_ message: Proglog_Admin_V1_RegistryRequest, _ call: RPCCall) {
    func finish(_ outcome: Registry.Outcome) {
      guard !call.isEnded else { return }
      switch outcome {
      case .needsLeader(let error): call.finish(RPCStatus(error))
      case .answered(let answer):
        var response = Proglog_Admin_V1_RegistryResponse()
        response.status = UInt32(answer.status)
        response.body = Data(answer.body.utf8)
        call.respond(with: response)
      }
    }
    do {
      registry.serve(
        try RegistryRequest(method: message.method, target: message.target, body: Array(message.body)),
        for: call.caller, completion: finish)
    } catch { finish(.answered(RegistryAnswer(error))) }
  }
}
