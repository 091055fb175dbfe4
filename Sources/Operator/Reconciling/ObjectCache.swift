import KubernetesClient

/// The cluster as we know it: what the informers have seen, corrected by what we have done since.
struct ObjectCache: Sendable {
  /// The stores of each type, one for each watched namespace.
  var stores: [ResourceType: [ObjectStore]]
  var expectations: Expectations

  /// The indexers that stores of child objects must have.
  static let indexers = [
    ObjectIndexer(name: instanceIndex) { object in object.log.map { ["\($0)"] } ?? [] }
  ]
  /// By namespace and name: in every namespace there may be a ProgLog named `log`.
  private static let instanceIndex = "instance"

  func object(_ type: ResourceType, _ key: ObjectKey) -> KubernetesObject? {
    let cached = (stores[type] ?? []).lazy.compactMap { $0[key] }.first
    return expectations.corrected(cached, type, key)
  }

  /// The objects that bear the labels of a ProgLog, whoever owns them.
  func children(_ type: ResourceType, of identity: Identity) -> [KubernetesObject] {
    children(type, of: identity.key(identity.name))
  }

  func children(_ type: ResourceType, of log: ObjectKey) -> [KubernetesObject] {
    let cached = (stores[type] ?? []).flatMap { $0.objects(in: Self.instanceIndex, equalTo: "\(log)") }
    let keys = expectations.written(type, for: log).union(cached.map(\.key))
    return keys.compactMap { object(type, $0) }
  }
}

extension KubernetesObject {
  /// The ProgLog that it belongs to: by its labels, or because it names it.
  var log: ObjectKey? {
    let named = spec["log"]
    if let name = named?["name"]?.string {
      return ObjectKey(namespace: named?["namespace"]?.string ?? namespace, name: name)
    }
    return (labels[Names.instanceLabel] ?? labels[Names.placeholderLabel]).map {
      ObjectKey(namespace: labels[Names.logNamespaceLabel] ?? namespace, name: $0)
    }
  }
}
