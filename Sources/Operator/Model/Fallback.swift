import Basics
import Crypto
import FoundationEssentials
import KubernetesClient

/// A StatefulSet's pod template, with the annotations that belong to it.
struct StoredTemplate: Sendable, Hashable, Codable {
  static let annotationNames = [Names.appliedAnnotation, Names.tlsModeAnnotation, Names.readerPodsAnnotation]

  /// The values of `Names.templateLabel` in its pods. A template that has not changed since release 0.6.0 has none.
  struct Marks: Equatable {
    var voter: String?
    var reader: String?

    subscript(pod: KubernetesObject) -> String? { pod.isInReaderSet ? reader : voter }
  }

  var template: JSONValue
  var annotations: [String: String]

  init(of statefulSet: KubernetesObject) {
    template = statefulSet.spec["template"] ?? [:]
    annotations = statefulSet.annotations.filter { Self.annotationNames.contains($0.key) }
  }

  /// The fingerprint of the StatefulSet that was applied with it.
  var applied: String? { annotations[Names.appliedAnnotation] }

  var mark: String? { template[path: "metadata", "labels", Names.templateLabel]?.string }

  /// The ConfigMaps and Secrets without which a kubelet starts none of its pods.
  var sources: Set<ObjectReference> { Set(template["spec"]?.requiredSources ?? []) }

  /// The parts that choose the nodes.
  var placement: [JSONValue?] {
    let pod = template["spec"] ?? [:]
    return [pod["nodeSelector"], pod["tolerations"], pod[path: "affinity", "nodeAffinity"]]
  }
}

extension JSONValue {
  /// The fields of a pod's spec that name a ConfigMap or a Secret, in volumes and in variables.
  private static let sourceFields: [String: ResourceType] = [
    "configMap": .configMap, "configMapRef": .configMap, "configMapKeyRef": .configMap, "secret": .secret,
    "secretRef": .secret, "secretKeyRef": .secret,
  ]

  fileprivate var requiredSources: [ObjectReference] {
    guard let members = object else { return (array ?? []).flatMap(\.requiredSources) }
    return members.flatMap { key, value -> [ObjectReference] in
      guard let type = Self.sourceFields[key], let name = (value["secretName"] ?? value["name"])?.string else {
        return value.requiredSources
      }
      return value["optional"] == true ? [] : [ObjectReference(type: type, name: name)]
    }
  }
}

/// The servers' configuration file, and the version of the settings in it.
struct ConfigurationFile: Sendable, Hashable, Codable {
  /// Without this mark, the operator of 0.6.0 gives the settings of 0.1.0 to an image whose tag names no release.
  static let currentVersion = "2"

  var text: String
  var version: String?
}

/// The template and settings from before a change of the pods. The servers go back to them if it fails; see `Rollout`.
///
/// It is an annotation of the log's ConfigMap until all servers have proved the change. The ConfigMap is written before the
/// StatefulSet, and outlasts one that is recreated for larger volumes.
struct Fallback: Sendable, Hashable, Codable {
  var stored: StoredTemplate
  var settings: ConfigurationFile?
  /// The UIDs of the servers' claims, whose volumes are where the former pods can run.
  var claims: [String]
  /// The newest cluster version that the servers could open; nil: unknown.
  var newestClusterVersion: Int64?

  /// Unlike a `Fingerprint`, this cannot be forged.
  var digest: String { Data(SHA256.hash(data: Data(canonicalJSON.utf8))).base64EncodedString() }
}

extension Fallback {
  /// Returns nil unless the StatefulSet or the status vouches for the record: permission to edit a ConfigMap must not be
  /// enough to run a pod.
  init?(in observation: Observation) {
    guard let configMap = observation[.configMap, Names.configMap(observation.resource.name)],
      let text = configMap.annotations[Names.fallbackAnnotation],
      let recorded = try? CheckedJSON.decode(Fallback.self, from: Data(text.utf8))
    else { return nil }
    let statefulSet = observation.statefulSet
    let digests = [statefulSet?.annotations[Names.fallbackAnnotation], observation.status.rollout?.fallback]
    guard digests.contains(recorded.digest) || statefulSet.map(StoredTemplate.init) == recorded.stored else {
      return nil
    }
    self = recorded
  }
}

extension Encodable {
  /// JSON that is the same for equal values.
  var canonicalJSON: String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    do { return String(decoding: try encoder.encode(self), as: UTF8.self) } catch {
      preconditionFailure("\(Self.self) cannot be encoded: \(error)")
    }
  }
}
