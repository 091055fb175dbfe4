import KubernetesClient

/// An object as it is to be applied: the fields that are ours, and no others.
struct DesiredObject: Sendable, Hashable {
  var type: ResourceType
  var object: KubernetesObject
  /// As ``ObjectReference/namespace``.
  var foreignNamespace: String?

  var reference: ObjectReference { ObjectReference(type: type, name: object.name, namespace: foreignNamespace) }
}
