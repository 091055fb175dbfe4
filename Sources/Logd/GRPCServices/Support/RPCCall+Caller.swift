import RPCServer

extension RPCCall {
  var caller: Caller {
    Caller(identity: (peer.identity as? Principal)?.identity, address: peer.remoteAddress, authority: authority)
  }
}
