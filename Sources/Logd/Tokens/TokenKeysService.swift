import BearerTokens
import ServiceLifecycle

/// Keeps the keys for tokens up to date until the group stops.
struct TokenKeysService: Service {
  let keys: IssuerKeys

  func run() async throws { await cancelWhenGracefulShutdown { await keys.run() } }
}
