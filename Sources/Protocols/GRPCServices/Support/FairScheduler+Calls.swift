import Broker
import NIOCore
package import RPCServer
package import Transport

extension FairScheduler: RPCPacer {
  package func schedule(for peer: RPCPeer, _ step: @escaping () -> Void) {
    let address = peer.remoteAddress?.ipAddress ?? "unknown"
    schedule(for: Party(user: Caller(peer).user, address: address, port: .rpc), step)
  }
}
