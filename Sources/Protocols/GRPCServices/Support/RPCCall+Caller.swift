package import Broker
import RPCServer

extension RPCCall {
  package var caller: Caller { Caller(peer, authority: authority) }
}

extension Caller {
  init(_ peer: RPCPeer, authority: String? = nil) {
    self.init(identity: (peer.identity as? Principal)?.identity, address: peer.remoteAddress, authority: authority)
  }
}
