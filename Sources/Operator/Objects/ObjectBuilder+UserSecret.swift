import KubernetesClient

extension ObjectBuilder {
  /// All that a user's Secret has beside certificates and key.
  /// - Parameter data: the Secret's texts, with the certificates.
  func clientFiles(of user: CertifiedUser, password: String?, _ data: (String) -> String?) -> [String: String] {
    let kafka = KafkaClientFiles(
      bootstrap: kafkaBootstrap.inside, authorities: data(Names.trustKey) ?? "",
      certificate: data(Names.certificateKey) ?? "", key: data(Names.privateKeyKey) ?? "",
      login: password.map { (user.name, $0) })
    let registry = registryURL.map(kafka.registryFiles) ?? [:]
    return [kafka.files, registry, listenerFiles(like: kafka)].reduce(contact(data)) { $0.merging($1) { $1 } }
  }

  /// The annotations that a user asks for, and a record of which labels and annotations those are.
  func annotations(of user: CertifiedUser) -> [String: String] {
    func record(_ entries: [String: String]) -> String? {
      entries.isEmpty ? nil : entries.keys.sorted().joined(separator: ",")
    }
    var annotations = user.metadata.annotations
    annotations[Names.userLabelsAnnotation] = record(user.metadata.labels)
    annotations[Names.userAnnotationsAnnotation] = record(user.metadata.annotations)
    return annotations
  }

  /// Whether the Secret has the labels and annotations that the user asks for, and none that it asked for earlier.
  func hasMetadata(of user: CertifiedUser, _ secret: KubernetesObject) -> Bool {
    let (wanted, found, labels) = (annotations(of: user), secret.annotations, secret.labels)
    return (Array(wanted.keys) + Names.metadataRecords).allSatisfy { wanted[$0] == found[$0] }
      && user.metadata.labels.allSatisfy { labels[$0.key] == $0.value }
  }
}

extension DesiredObject {
  /// A merge patch that removes from a user's Secret what the user no longer asks for; nil if there is nothing. An apply would leave it,
  /// because the fields that a Secret was created or restored with belong to another field manager too.
  func leftovers(in observed: KubernetesObject) -> JSONValue? {
    func recorded(_ annotation: String) -> [String] {
      observed.annotations[annotation]?.split(separator: ",").map(String.init) ?? []
    }
    func removal(_ keys: [String], _ map: (KubernetesObject) -> JSONValue?) -> JSONValue? {
      let surplus = Set(keys).filter { map(observed)?[$0] != nil && map(object)?[$0] == nil }
      return surplus.isEmpty ? .none : .object(Dictionary(uniqueKeysWithValues: surplus.map { ($0, .null) }))
    }
    guard object.labels[Names.componentLabel] == Names.Component.user.rawValue else { return .none }
    let labels = removal(recorded(Names.userLabelsAnnotation)) { $0.metadata["labels"] }
    let annotations = removal(recorded(Names.userAnnotationsAnnotation) + Names.metadataRecords) {
      $0.metadata["annotations"]
    }
    let data = removal(Names.loginKeys + Names.registryKeys + observed.listenerKeys) { $0.content["data"] }
    guard [labels, annotations, data].contains(where: { $0?.object != nil }) else { return .none }
    var metadata: JSONValue = ["resourceVersion": .string(observed.resourceVersion)]
    (metadata["labels"], metadata["annotations"]) = (labels, annotations)
    var patch: JSONValue = ["metadata": metadata]
    patch["data"] = data
    return patch
  }
}

extension KubernetesObject {
  /// The keys of a user's Secret that are for listeners.
  var listenerKeys: [String] { (content["data"]?.object ?? [:]).keys.filter { $0.hasPrefix(Names.listenerKeyPrefix) } }
}

extension Names {
  /// On a user's Secret: the keys of the labels and of the annotations that the user asked for, separated by commas.
  static let userLabelsAnnotation = "proglog.io/user-labels"
  static let userAnnotationsAnnotation = "proglog.io/user-annotations"
  static let metadataRecords = [userLabelsAnnotation, userAnnotationsAnnotation]
}
