package import Broker
import LogFormat
import Logging
import NIOCore
package import ProgLogAPI
package import RPCServer
import Raft
import ReplicaInterface
import ReplicatedState
import SwiftProtobuf
package import Telemetry

/// `log.v1.Log`, served on the event loop that owns the log.
package struct LogService: Sendable {
  package static let name = "log.v1.Log"

  let catalog: Catalog
  let appender: Appender
  let gate: Gate
  /// The members as they say themselves; called on the log's event loop.
  let servers: @Sendable () -> [Log_V1_Server]
  let pacer: (any RPCPacer)?
  /// nil when tracing is off.
  var tracer: SpanTracer?

  package init(
    catalog: Catalog, appender: Appender, gate: Gate, servers: @escaping @Sendable () -> [Log_V1_Server],
    pacer: (any RPCPacer)? = nil,
    tracer: SpanTracer? = nil
  ) {
    self.pacer = pacer
    self.catalog = catalog
    self.appender = appender
    self.gate = gate
    self.servers = servers
    self.tracer = tracer
  }

  package var methods: [RPCMethod] {
    let producing = LogProduceMethods(partition: catalog.logPartition, appender: appender, gate: gate)
    return [
      .unary("/\(Self.name)/Produce", producing.produce),
      .unary("/\(Self.name)/Consume") { consume(.unary, $0, $1) },
      .serverStreaming("/\(Self.name)/ConsumeStream") { consume(.stream, $0, $1) },
      RPCMethod("/\(Self.name)/ProduceStream") {
        ProduceStreamHandler(producing, tracer: tracer, call: $0)
      },
      .unary("/\(Self.name)/GetServers", getServers),
      .unary("/\(Self.name)/FindOffset", decoding: findOffset),
    ]
  }

  private func consume(_ kind: ConsumeCallKind, _ message: ByteBuffer, _ call: RPCCall) {
    do {
      let request = try LogMessages.decodeConsumeRequest(message)
      ConsumeCall.start(
        kind, call, on: catalog.logPartition, of: LogProduceMethods.topic,
        into: ConsumeBuffer(shape: request.shape, isPlain: request.isPlain, from: request.offset), wait: request.wait,
        gate: gate, pacer: pacer, tracer: tracer)
    } catch {
      call.finish(.malformed(error))
    }
  }

  @Sendable private func findOffset(_ request: Log_V1_FindOffsetRequest, _ call: RPCCall) throws(RPCStatus) {
    let position: StartPosition =
      switch request.place {
      case .earliest(true): .earliest
      case .latest(true): .latest
      case .timeMicroseconds(let time): .time(Timestamp(microseconds: time))
      case .earliest(false), .latest(false), nil:
        throw RPCStatus(.invalidArgument, "the time is missing: set time_microseconds, or earliest or latest to true")
      }
    call.respond(withOffsetAt: position, in: catalog.logPartition, askedTime: request.timeMicroseconds) { found in
      Log_V1_FindOffsetResponse.with {
        ($0.offset, $0.startOffset, $0.endOffset) = (
          found.offset.rawValue, found.extent.start.rawValue, found.extent.end.rawValue
        )
      }
    }
  }

  @Sendable private func getServers(_ request: ByteBuffer, _ call: RPCCall) {
    var response = Log_V1_GetServersResponse()
    response.servers = servers().map { server in
      var server = server
      server.rpcAddr = gate.address(of: server.id, registered: server.rpcAddr, for: call.caller)
      return server
    }
    call.respond(with: response)
  }
}

extension NodeStatus {
  /// The members as clients know them.
  package var servers: [Log_V1_Server] {
    (configuration?.members ?? []).map { member in
      var server = Log_V1_Server()
      server.id = member.peer.id.name
      server.rpcAddr = member.address
      server.isLeader = member.peer == raft.role.leader
      return server
    }
  }
}
