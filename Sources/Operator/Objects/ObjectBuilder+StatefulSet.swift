import KubernetesClient

extension ObjectBuilder {
  /// The servers. `Parallel` and `OnDelete`, since the operator steps pods itself: an ordered update waits forever for a
  /// broken pod (kubernetes#67250) and knows no leader. What becomes of claims is the operator's to decide too: the
  /// StatefulSet's own retention policy is not on every version.
  /// - Parameters:
  ///   - existing: the StatefulSet that is there, whose claim templates must be kept as they are.
  ///   - replicas: how many pods there are to be now.
  func statefulSet(existing: KubernetesObject?, replicas: Int) -> DesiredObject {
    var desired = statefulSetOfSpec()
    // The plan steps it. Not in the fingerprint: that another number is wanted is seen by comparing, and no change of
    // the spec.
    desired.object.content["spec"]?["replicas"] = .integer(Int64(replicas))
    // The templates as stored carry the server's defaults; fingerprinting them would tell a change where none is.
    desired.object.content["spec"]?["volumeClaimTemplates"] =
      existing?.spec["volumeClaimTemplates"] ?? [claimTemplate()]
    let wanted = inputs.rollout?.wanted.applied ?? desired.object.annotations[Names.appliedAnnotation]
    if inputs.isInTurn || existing?.annotations[Names.rolloutAnnotation] == wanted {
      desired.annotate(Names.rolloutAnnotation, wanted)
    }
    desired.annotate(Names.fallbackAnnotation, inputs.rollout?.fallback.digest)
    if let kept = inputs.rollout?.keptTemplate ?? (inputs.isTemplateKept ? existing.map(StoredTemplate.init) : nil) {
      desired.object.content["spec"]?["template"] = kept.template
      // With these it is still seen that another template is wanted.
      for name in StoredTemplate.annotationNames { desired.annotate(name, kept.annotations[name]) }
    }
    return desired
  }

  /// The template that the spec asks for.
  var wantedTemplate: StoredTemplate { StoredTemplate(of: statefulSetOfSpec().object) }

  private func statefulSetOfSpec() -> DesiredObject {
    var annotations = [Names.tlsModeAnnotation: inputs.tlsMode.rawValue]
    if spec.readers > 0 || inputs.hasReaderPods {
      annotations[Names.readerPodsAnnotation] = readerChanges.canonicalJSON
    }
    func statefulSet(with template: JSONValue) -> DesiredObject {
      let spec: JSONValue = [
        "serviceName": .string(Names.headlessService(name)),
        "podManagementPolicy": "Parallel",
        "updateStrategy": ["type": "OnDelete"],
        "selector": ["matchLabels": .object(Names.selector(name))],
        "template": template,
      ]
      return object(.statefulSet, Names.statefulSet(name), .server, annotations: annotations, body: ["spec": spec])
    }
    let template = podTemplate()
    if inputs.isTemplateUnmarked {
      let unmarked = statefulSet(with: template)
      if [nil, unmarked.object.annotations[Names.appliedAnnotation]].contains(inputs.provedTemplate) {
        return unmarked
      }
    }
    return statefulSet(with: marked(template))
  }
}

extension Names {
  /// Before version 3.0, Argo CD takes objects for its own by the label `app.kubernetes.io/instance`, and prunes those that are not in Git.
  static let pruningProtection = [
    "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
    "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
  ]
}

extension DesiredObject {
  fileprivate mutating func annotate(_ name: String, _ value: String?) {
    object.content["metadata"]?["annotations"]?[name] = value.map { .string($0) }
  }
}

extension ObjectBuilder {
  /// The claim of each pod, made by the StatefulSet controller. Cannot be changed once the StatefulSet exists.
  func claimTemplate() -> JSONValue {
    let isEnlarged = inputs.volumeSizes.newClaim > spec.storage.sizeBytes
    var claim: JSONValue = [
      "accessModes": ["ReadWriteOnce"],
      "resources": [
        "requests": ["storage": .string(isEnlarged ? sizeText(inputs.volumeSizes.newClaim) : spec.storage.size)]
      ],
    ]
    claim["storageClassName"] = spec.storage.storageClassName.map { .string($0) }
    claim["volumeAttributesClassName"] = inputs.attributesClass.map { .string($0) }
    var labels = Names.selector(name)
    labels[Names.managedByLabel] = .string(Names.fieldManager)
    var metadata: JSONValue = ["name": .string(Names.dataVolume), "labels": .object(labels)]
    var annotations = JSONValue.object(Names.pruningProtection.mapValues { .string($0) })
    annotations[Names.originalSizeAnnotation] = claim[path: "resources", "requests", "storage"]
    annotations[Names.originalClassAnnotation] = claim["storageClassName"]
    annotations[Names.originalAttributesAnnotation] = claim["volumeAttributesClassName"]
    if isEnlarged { annotations[Names.specSizeAnnotation] = .string(spec.storage.size) }
    metadata["annotations"] = annotations
    return ["metadata": metadata, "spec": claim]
  }

  /// Writes the size of a volume, in the spec's own spelling if it is that size.
  func sizeText(_ bytes: UInt64) -> String {
    bytes == spec.storage.sizeBytes ? spec.storage.size : Quantity.text(bytes: bytes)
  }

  /// The fields that we apply to a claim: its size, and whether it is deleted with the ProgLog. An owner reference lets
  /// Kubernetes' garbage collector delete it, even while no operator runs; applying without one removes ours and leaves
  /// those of others. The size is always included, because an apply removes the fields that it no longer names.
  /// - Parameters:
  ///   - mark: The value of `Names.replacedAnnotation`.
  ///   - move: The new value of `Names.movedAnnotation`, which is empty to remove it.
  func claim(
    of claim: KubernetesObject, mark: String? = nil, requesting bytes: UInt64? = nil, move: String? = nil
  ) -> DesiredObject {
    let type = ResourceType.persistentVolumeClaim
    var metadata: JSONValue = [
      "name": .string(claim.name), "namespace": .string(claim.namespace),
      // This very claim: applying to one that is gone would otherwise try to create it.
      "uid": .string(claim.uid),
    ]
    var annotations = Names.pruningProtection.merging(spec.common.annotations) { "\($0),\($1)" }.mapValues {
      JSONValue.string($0)
    }
    annotations[Names.commonMetadataAnnotation] = commonFingerprint.map { .string($0) }
    if let mark { annotations[Names.replacedAnnotation] = .string(mark) }
    if let pod = move ?? claim.movedPod, !pod.isEmpty { annotations[Names.movedAnnotation] = .string(pod) }
    metadata["annotations"] = .object(annotations)
    if !spec.common.labels.isEmpty { metadata["labels"] = .object(spec.common.labels.mapValues { .string($0) }) }
    if spec.storage.whenDeleted == .delete {
      metadata["ownerReferences"] = [identity.ownerReference(isController: false)]
    }
    let size = bytes.map(sizeText) ?? claim.requestedSize ?? spec.storage.size
    return DesiredObject(
      type: type,
      object: KubernetesObject([
        "apiVersion": .string(type.apiVersion), "kind": .string(type.kind), "metadata": metadata,
        "spec": ["resources": ["requests": ["storage": .string(size)]]],
      ]),
      // Another tool may have raised the request meanwhile, and newer versions of Kubernetes would let us lower it.
      requiredVersion: claim.resourceVersion)
  }
}
