import KubernetesClient

extension ResourceType {
  /// The types of objects that the operator creates, directly or (pods and claims) through the StatefulSet controller.
  static func children(_ capabilities: Capabilities) -> [ResourceType] {
    let everywhere: [ResourceType] = [
      .statefulSet, .service, .configMap, .secret, .serviceAccount, .networkPolicy, .pod, .persistentVolumeClaim,
    ]
    return everywhere + [capabilities.disruptionBudget].compactMap(\.self)
  }

  /// The types of objects that a log may have outside its own namespace.
  static let foreign: Set<ResourceType> = [.progLogTopic, .progLogUser, .progLogQueue, .secret]

  /// The types of resources that teams create for a log in their namespaces.
  static func ofTeams(_ capabilities: Capabilities) -> [ResourceType] {
    capabilities.hasTeams ? [.progLogTopic, .progLogUser] : []
  }

  /// Children that the spec may cease to ask for. Secrets are not among them: who holds keys is CertificateState's.
  static let optionalChildren: [ResourceType] =
    [.service, .networkPolicy, .podMonitor, .certificate] + RouteKind.allCases.flatMap(\.types)
}

/// Who a ProgLog is: what its children's names and owner references are made of.
struct Identity: Sendable, Hashable {
  var name: String
  var namespace: String
  var uid: String

  init(_ resource: KubernetesObject) {
    name = resource.name
    namespace = resource.namespace
    uid = resource.uid
  }

  func key(_ name: String) -> ObjectKey { ObjectKey(namespace: namespace, name: name) }

  func key(_ reference: ObjectReference) -> ObjectKey {
    ObjectKey(namespace: reference.namespace ?? namespace, name: reference.name)
  }

  /// How an object is referred to that was found somewhere.
  func reference(to object: KubernetesObject, _ type: ResourceType) -> ObjectReference {
    ObjectReference(type: type, name: object.name, namespace: object.namespace == namespace ? nil : object.namespace)
  }

  /// `isController` also makes foreground deletion of the ProgLog wait for the child.
  func ownerReference(isController: Bool) -> JSONValue {
    var reference: [String: JSONValue] = [
      "apiVersion": .string(ResourceType.progLog.apiVersion),
      "kind": .string(ResourceType.progLog.kind),
      "name": .string(name),
      "uid": .string(uid),
    ]
    if isController {
      reference["controller"] = true
      reference["blockOwnerDeletion"] = true
    }
    return .object(reference)
  }
}
