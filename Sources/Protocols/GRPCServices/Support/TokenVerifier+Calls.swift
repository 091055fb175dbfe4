package import BearerTokens
import Broker
import NIOCore
package import RPCServer

extension TokenVerifier {
  /// A call's caller is the user of its token, or else the owner of the connection's certificate.
  package var authenticator: RPCAuthenticator {
    let ended = RPCStatus(
      .unauthenticated, "the token expired during the call; call again with a new one",
      details: [RPCStatus.errorInfo("TOKEN_EXPIRED")])
    let attempt = LoginAttempt(.rpc)
    return { [self] metadata, peer, eventLoop in
      guard let token = metadata.first("authorization").flatMap(Self.token(inHeader:)) else {
        guard peer.certificate == nil else { return nil }
        return eventLoop.makeSucceededFuture(
          .failure(RPCStatus(refuseAnonymous(from: peer.remoteAddress, for: attempt))))
      }
      return verify(token, from: peer.remoteAddress, for: attempt, on: eventLoop).map { result in
        result.mapError(RPCStatus.init).map {
          RPCLogin(identity: Principal(identity: $0.identity), end: eventLoop.now + $0.lifetime, statusAtEnd: ended)
        }
      }
    }
  }
}

extension RPCStatus {
  fileprivate init(_ refusal: TokenRefusal) {
    if refusal.isTemporary {
      self.init(.unavailable, refusal.description, details: [Self.errorInfo("TOKEN_UNVERIFIED")])
    } else {
      self.init(.unauthenticated, refusal.description, details: [Self.errorInfo("UNAUTHENTICATED")])
    }
  }
}
