import KubernetesClient

extension ObjectBuilder {
  /// Understood by ingress-nginx and by HAProxy's two controllers.
  private static let passthroughAnnotations = [
    "nginx.ingress.kubernetes.io/ssl-passthrough": "true", "ingress.kubernetes.io/ssl-passthrough": "true",
    "haproxy.org/ssl-passthrough": "true",
  ]

  /// One for the bootstrap host and one for each broker; none while the API server does not let us use their kind.
  func routes() -> [DesiredObject] {
    guard let route = spec.externalKafka.route, let type = inputs.routeType else { return [] }
    let bootstrap = (suffix: "bootstrap", host: spec.externalKafka.bootstrapHost, service: Names.clientService(name))
    let brokers = (spec.externalKafka.hasOneAddress ? 0..<0 : inputs.ordinals).map {
      (suffix: "\($0)", host: spec.kafkaHost($0, log: name), service: Names.podService(name, $0))
    }
    let defaults = route.kind == .ingress ? Self.passthroughAnnotations : [:]
    return ([bootstrap] + brokers).compactMap { suffix, host, service in
      host.flatMap(Self.canonical).map { host in
        object(
          type, "\(name)-kafka-\(suffix)", .access,
          annotations: defaults.merging(spec.externalKafka.routeAnnotations) { $1 },
          body: ["spec": Self.routeSpec(route, host: .string(host), service: .string(service))])
      }
    }
  }

  private static func routeSpec(
    _ route: ProgLogSpec.ExternalKafka.Route, host: JSONValue, service: JSONValue
  ) -> JSONValue {
    let port = JSONValue.integer(Port.kafkaExternal.number)
    switch route {
    case .gateway(let name, let namespace, let sectionName):
      var parent: JSONValue = ["name": .string(name)]
      parent["namespace"] = namespace.map { .string($0) }
      parent["sectionName"] = sectionName.map { .string($0) }
      let backend: JSONValue = ["name": service, "port": port]
      return ["parentRefs": [parent], "hostnames": [host], "rules": [["backendRefs": [backend]]]]
    case .ingress(let className):
      let backend: JSONValue = ["service": ["name": service, "port": ["number": port]]]
      let path: JSONValue = ["path": "/", "pathType": "Prefix", "backend": backend]
      let rule: JSONValue = ["host": host, "http": ["paths": [path]]]
      return ["ingressClassName": .string(className), "tls": [["hosts": [host]]], "rules": [rule]]
    }
  }
}
