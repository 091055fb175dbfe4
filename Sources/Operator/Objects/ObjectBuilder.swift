import Basics
import KubernetesClient

/// Makes the objects that a ProgLog asks for; one extension per object. Pure: the same resource
/// and inputs give the same objects.
struct ObjectBuilder: Equatable {
  let identity: Identity
  var spec: ProgLogSpec
  let defaults: OperatorDefaults
  var inputs = Inputs()

  var name: String { identity.name }

  /// Everything but the StatefulSet, in the order in which it should be there: what no pod can be made without, what
  /// guards pods, the ways to them. The PodMonitor is last, for its kind is somebody else's: it may be gone by now.
  func supportingObjects() -> [DesiredObject] {
    let guards = [networkPolicy(), disruptionBudget()].compactMap { $0 }
    let ways =
      [headlessService(), clientService(), readerSet()].compactMap(\.self) + inputs.ordinals.map(podService) + routes()
      + listenerServices
    return [serviceAccount(), configMap()] + guards + ways + certificateResources() + [podMonitor()].compactMap { $0 }
  }

  /// The frame of every object: who it is, whose it is, and a fingerprint of `body`.
  /// - Parameters:
  ///   - labels: further ones; ours win.
  ///   - fingerprinted: what the fingerprint is taken of, where that is not the whole body. Never of a secret: whoever
  ///     sees the annotation could test guesses against it.
  ///   - owner: with whom it goes; nil: the ProgLog.
  func object(
    _ type: ResourceType, _ name: String, _ component: Names.Component, labels: [String: String] = [:],
    annotations: [String: String] = [:], body: [String: JSONValue], fingerprinted: [String: JSONValue]? = nil,
    owner: TeamUser? = nil
  ) -> DesiredObject {
    var (labels, annotations) = metadata(component, labels: labels, annotations: annotations)
    let foreignNamespace = owner?.key.namespace == identity.namespace ? nil : owner?.key.namespace
    if foreignNamespace != nil { labels[Names.logNamespaceLabel] = .string(identity.namespace) }
    let fingerprint = Fingerprint([
      "annotations": .object(annotations), "labels": .object(labels), "body": .object(fingerprinted ?? body),
    ])
    annotations[Names.appliedAnnotation] = .string(fingerprint.text)
    var content = body
    content["apiVersion"] = .string(type.apiVersion)
    content["kind"] = .string(type.kind)
    content["metadata"] = [
      "name": .string(name), "namespace": .string(foreignNamespace ?? identity.namespace), "labels": .object(labels),
      "annotations": .object(annotations),
      "ownerReferences": [owner?.ownerReference ?? identity.ownerReference(isController: true)],
    ]
    return DesiredObject(
      type: type, object: KubernetesObject(.object(content)), foreignNamespace: foreignNamespace)
  }
}

extension ObjectBuilder {
  /// The inputs to the objects besides the spec: observations, and the planner's conclusions from them.
  struct Inputs: Equatable {
    var capabilities = Capabilities()
    /// The TLS mode that the servers run with, which may lag behind the spec.
    var tlsMode = ProgLogSpec.TLS.Mode.disabled
    /// Pods that are there or are to be: while the cluster shrinks, more than the spec asks for.
    var ordinals = 0..<1
    /// The only pods whose Services may have an outside address; nil: all may.
    var exposedOrdinals: Set<Int>?
    /// Where clients outside reach each pod, by the pod's name, as far as that is known.
    var addresses: [String: ClientAddress] = [:]
    /// Hosts that load balancers gave the pods' Services, by pod, whatever is advertised in their place.
    var podServiceHosts: [String: [String]] = [:]
    /// Hosts of the client Service's own load balancer, where it has one: every server answers under them.
    var serviceHosts: [String] = []
    /// The node port that Kubernetes gave the client Service for Kafka's clients outside.
    var serviceKafkaNodePort: Int64?
    /// The names of the listeners that some pod does not have yet.
    var pendingListeners: Set<String> = []
    /// The addresses that servers tell the clients of each listener with `oneAddress`.
    var advertised: [String: Set<HostPort>] = [:]
    /// The version in which the API server has the routes that the spec asks for; nil: it has none, or the spec asks for none.
    var routeType: ResourceType?
    /// Whether the API server lets the operator use cert-manager's Certificates.
    var hasCertificateKind = false
    /// The zones of the pods that have one, by the pods' names.
    var zones: [String: String] = [:]
    /// How many pods may be evicted at once; nil: no budget is wanted.
    var disruptionsAllowed: Int?
    /// The pods that vote or are to, if there are others.
    var budgetedPods: [String]?
    var volumeSizes = VolumeSizes()
    /// The VolumeAttributesClass of new claims.
    var attributesClass: String?
    /// Whether the spec has readers that wait for the log's first start.
    var areReadersDeferred = false
    /// Whether pods exist outside the StatefulSet.
    var hasReaderPods = false
    /// Whether the log's cluster has ever begun.
    var hasCluster = false
    /// `Names.restartAnnotation` of the ProgLog. Pods that were made under another one are restarted.
    var restartToken: String?
    /// The rules from the ConfigMap that `spec.acl.configMap` names or, if it is missing or invalid, those in force.
    /// Nil: there are neither, and then nobody may do anything.
    var accessFiles: AccessRules?
    /// ProgLogUsers that name the log.
    var teams = TeamUsers()
    /// Whether a ProgLogMirror of its namespace names the log.
    var hasMirrors = false
    /// Which of the users' certificates the servers accept.
    var validity = CertificateValidity()
    var issuance = Issuance()

    /// Whether what is applied to the StatefulSet had its turn among the logs, and is marked so.
    var isInTurn = false
    /// Whether the StatefulSet that is there keeps the template that it has.
    var isTemplateKept = false
    /// The settings for a server that is recreated while the template is kept: an older image may not know the newest
    /// settings.
    var settingsInForce: ConfigurationFile?
    /// Whether the servers run with a template that has no mark. They are not restarted just to get one.
    var isTemplateUnmarked = false
    /// The fingerprint of the StatefulSet with that template.
    var provedTemplate: String?
    var rollout: Rollout?
  }
}

extension ObjectBuilder {
  /// The labels and annotations that every object is to have, with its own over them, and ours over those.
  func metadata(
    _ component: Names.Component, labels: [String: String], annotations: [String: String]
  ) -> (labels: [String: JSONValue], annotations: [String: JSONValue]) {
    let own = (
      labels: spec.common.labels.merging(labels) { $1 },
      annotations: spec.common.annotations.merging(annotations) { $1 }
    )
    return (
      own.labels.mapValues { .string($0) }.merging(Names.labels(identity.name, component)) { $1 },
      own.annotations.mapValues { .string($0) }
    )
  }

  /// Tells of objects without a fingerprint of their own that they are to have others; nil: they need none.
  var commonFingerprint: String? {
    guard spec.common != ProgLogSpec.Metadata() else { return nil }
    let maps = [spec.common.labels, spec.common.annotations]
    return Fingerprint(.array(maps.map { .object($0.mapValues { .string($0) }) })).text
  }
}

/// The defaults for fields that a ProgLog's spec omits; set on the operator's command line.
struct OperatorDefaults: Sendable, Equatable {
  /// The image of logd.
  var image: String
  /// Where the operator's own pods run; nil: unknown.
  var operatorNamespace: String?
  /// Nil only in tests that have no `spec.settings`.
  var settingsCheck: SettingsCheck?

  /// A process has only one check.
  static func == (left: Self, right: Self) -> Bool {
    left.image == right.image && left.operatorNamespace == right.operatorNamespace
  }
}
