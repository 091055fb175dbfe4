import Authorization
import Basics
import BearerTokens
import Broker
import Forwarding
import HTTPAPI
import Hummingbird
import KafkaServer
import Logging
import NIOCore
import ReplicaInterface
import Transport

extension NodeService {
  /// Returns nil if the port is closed. The node then still serves the changes that other members forward.
  func makeRegistryListener(
    _ broker: Broker, _ security: NodeSecurity?, _ forwarding: ForwardingService, _ kafka: KafkaHandlers
  ) async throws -> HTTPListener<APIRequestContext>? {
    let loop = broker.environment.eventLoop
    let answers = HTTPAnswers(broker: broker)
    let api = RegistryAPI(
      broker: broker, answers: answers,
      forwarding: !configuration.isForwardingOff
        ? RequestForwarding(forwarder: forwarding.forwarder, broker: broker, answers: answers) : nil,
      tokens: security?.tokens.map { BearerAuthentication(tokens: $0, answers: answers, port: .registry) }
    ) { user, password, address in
      let login = loop.makePromise(of: Identity?.self)
      loop.execute { kafka.logIn(user, password: password, from: address, completion: login.completeWith) }
      return try await login.futureResult.get()
    }
    let router = Router(context: APIRequestContext.self)
    router.middlewares.add(
      OriginCheck(OriginPolicy(allowed: configuration.httpAllowedOrigins, hasTLS: security != nil), answers: answers))
    router.middlewares.add(api)
    let responder = router.buildResponder()
    let forwarded = ForwardedRequestService(responder: responder, eventLoop: loop, logger: logger.quietened())
    try await loop.submit { forwarding.server.value.services[.registry] = forwarded.serve }.get()
    guard let port = configuration.registryPort ?? configuration.developmentRegistryPort else { return nil }
    return HTTPListener(
      responder: responder, tls: security?.tls, hosts: hosts, forbidden: RegistryAPI.forbidden,
      takesPasswords: true, isOptional: configuration.registryPort == nil, keeper: keeper, port: .http,
      address: HostPort(host: configuration.bindAddress.host, port: port), what: "schema registry",
      setting: .registryPort, shutdownTimeout: configuration.shutdownTimeout, logger: logger
    ) { [logger, board] in
      logger.info("serving the schema registry", metadata: ["registry_addr": "\($0)"])
      board.post(.registry, $0)
    }
  }
}
