import Basics
import FoundationEssentials
import KubernetesClient

/// The pods of readers. A StatefulSet has one template, and a second one would give them other names, claims and
/// addresses. So the operator creates them itself, under the names that follow those of the StatefulSet's pods.
extension ObjectBuilder {
  /// The owner of the readers' pods. Release 0.4.0 keeps readers in the StatefulSet. After a rollback it deletes this
  /// Service as surplus, which frees the pods' names for the StatefulSet and leaves their claims.
  func readerSet() -> DesiredObject? {
    guard spec.readers > 0 || inputs.hasReaderPods else { return nil }
    return object(.service, Names.readerSet(name), .server, body: ["spec": ["clusterIP": "None"]])
  }

  /// How the spec's readers differ from its voters. The StatefulSet records this, so that it is taken back with its template.
  var readerChanges: JSONValue {
    var reader = self
    reader.spec.pods = spec.readerPods ?? spec.pods
    let ofVoters = placement(ofReader: false)
    let ofReaders = placement(ofReader: true)
    var changes: JSONValue = ["pod": [:]]
    for field in Set(ofVoters.keys).union(ofReaders.keys) where ofVoters[field] != ofReaders[field] {
      changes["pod"]?[field] = .some(ofReaders[field] ?? .null)
    }
    if reader.spec.pods.resources != spec.pods.resources {
      let container = reader.container()
      changes["server"] = ["env": .array((container["env"]?.array ?? []).filter(Self.isThreads))]
      changes["server"]?["resources"] = container["resources"]
    }
    return changes
  }

  /// Derives the readers' template from the stored one, so that they follow its rollouts and what admission changed.
  func readerTemplate(from stored: StoredTemplate) -> JSONValue {
    // A template from before the first reader has none.
    let recorded = stored.annotations[Names.readerPodsAnnotation]
    let changes = recorded.flatMap { try? CheckedJSON.decode(JSONValue.self, from: Data($0.utf8)) } ?? readerChanges
    var template = stored.template
    var pod = template["spec"] ?? [:]
    for (field, value) in changes["pod"]?.object ?? [:] { pod[field] = value == .null ? .none : .some(value) }
    if let server = changes["server"] {
      pod["containers"] = .array((pod["containers"]?.array ?? []).map { Self.resized($0, as: server) })
    }
    template["spec"] = pod
    let revision = Fingerprint(template).text
    template["metadata"]?["labels"]?[Names.revisionLabel] = .string(revision)
    template["metadata"]?["labels"]?[Names.templateLabel] = marks(of: stored).reader.map { .string($0) }
    return template
  }

  func marks(of stored: StoredTemplate) -> StoredTemplate.Marks {
    guard spec.readers > 0 || inputs.hasReaderPods else { return StoredTemplate.Marks(voter: stored.mark) }
    let changes = stored.annotations[Names.readerPodsAnnotation] ?? readerChanges.canonicalJSON
    return StoredTemplate.Marks(voter: stored.mark, reader: stored.mark.map { Fingerprint($0 + changes).text })
  }

  private static func isThreads(_ variable: JSONValue) -> Bool { variable["name"]?.string == ioThreadsVariable }

  private static func resized(_ stored: JSONValue, as wanted: JSONValue) -> JSONValue {
    guard stored["name"]?.string == Names.container else { return stored }
    var result = stored
    result["resources"] = wanted["resources"]
    result["env"] = .array((stored["env"]?.array ?? []).filter { !isThreads($0) } + (wanted["env"]?.array ?? []))
    return result
  }

  func readerPod(_ ordinal: Int, of statefulSet: KubernetesObject, owner: JSONValue) -> DesiredObject {
    var pod = PodTrial.pod(ordinal, of: statefulSet, template: readerTemplate(from: StoredTemplate(of: statefulSet)))
    pod.content["metadata"]?["labels"]?[Names.podNameLabel] = .string(Names.pod(name, ordinal))
    pod.content["metadata"]?["labels"]?[Names.podIndexLabel] = .string("\(ordinal)")
    pod.content["metadata"]?["ownerReferences"] = [owner]
    // Otherwise the cluster autoscaler never removes a node with a pod whose controller it does not know.
    let evictable = "cluster-autoscaler.kubernetes.io/safe-to-evict"
    if pod.annotations[evictable] == nil { pod.content["metadata"]?["annotations"]?[evictable] = "true" }
    return DesiredObject(type: .pod, object: pod)
  }

  /// The claim as the StatefulSet's controller would create it.
  func readerClaim(_ ordinal: Int, of statefulSet: KubernetesObject) -> DesiredObject {
    let template = statefulSet.spec["volumeClaimTemplates"]?.array?.first ?? claimTemplate()
    var metadata: JSONValue = ["name": .string(Names.claim(name, ordinal)), "namespace": .string(identity.namespace)]
    for field in ["labels", "annotations"] { metadata[field] = template[path: "metadata", field] }
    return DesiredObject(
      type: .persistentVolumeClaim, object: KubernetesObject(["metadata": metadata, "spec": template["spec"] ?? [:]]))
  }
}

extension KubernetesObject {
  /// Whether the operator looks after this pod, and not the StatefulSet.
  var isInReaderSet: Bool {
    (metadata["ownerReferences"]?.array ?? []).contains {
      $0["kind"]?.string == ResourceType.service.kind
        && $0["name"]?.string == labels[Names.instanceLabel].map(Names.readerSet)
    }
  }
}
