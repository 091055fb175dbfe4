import KubernetesClient

struct ObjectReference: Sendable, Hashable, CustomStringConvertible {
  var type: ResourceType
  var name: String
  /// The namespace of a team; nil: the ProgLog's own.
  var namespace: String?

  var description: String { "\(type.kind) \(namespace.map { "\($0)/" } ?? "")\(name)" }

  /// The kind tells types apart well enough, and plans look up many objects.
  func hash(into hasher: inout Hasher) {
    hasher.combine(type.kind)
    hasher.combine(name)
    hasher.combine(namespace)
  }
}
