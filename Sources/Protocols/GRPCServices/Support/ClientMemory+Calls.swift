package import Broker
package import RPCServer

extension ClientMemory {
  /// Counts what gRPC's connections hold of requests and answers.
  package var rpcMeter: RPCMemoryMeter {
    { end in
      let hold = self.makeHold(onEnd: end)
      return RPCMemoryReport { peer, bytes, madeProgress in
        hold.note(bytes, for: Caller(peer).user, madeProgress: madeProgress)
      }
    }
  }
}
