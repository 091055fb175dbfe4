import KubernetesClient

/// The objects that ask a proxy for TLS passthrough.
enum RouteKind: String, CaseIterable, Sendable {
  case tlsRoute = "TLSRoute"
  case ingress = "Ingress"

  /// The versions of the kind, the newest first. The fields that we use are the same in all.
  var types: [ResourceType] {
    switch self {
    case .tlsRoute:
      ["v1", "v1alpha3", "v1alpha2"].map {
        ResourceType(group: "gateway.networking.k8s.io", version: $0, kind: rawValue, plural: "tlsroutes")
      }
    case .ingress: [ResourceType(group: "networking.k8s.io", version: "v1", kind: rawValue, plural: "ingresses")]
    }
  }

  /// The value of the operator's chart that grants the permissions for it.
  var chartValue: String { self == .ingress ? "rbac.ingresses" : "rbac.tlsRoutes" }
}

/// How the API server answered when an optional kind was listed.
enum KindSupport: Sendable, Hashable {
  case served(ResourceType)
  case absent
  case forbidden

  var type: ResourceType? { if case .served(let type) = self { type } else { nil } }
}

extension ProgLogSpec.ExternalKafka.Route {
  var kind: RouteKind { if case .ingress = self { .ingress } else { .tlsRoute } }
}
