import KubernetesClient

extension ObjectBuilder {
  /// A pod that only occupies a node. It has none of the servers' labels, so that no Service, budget or anti-affinity
  /// takes it for one, and it requests nothing, so that it takes no room from the server.
  /// - Parameter template: That of the server's pod, whose image the node has.
  func placeholder(for server: String, on node: String, like template: JSONValue) -> DesiredObject {
    let pod = template["spec"] ?? [:]
    let container: JSONValue = [
      "name": "placeholder", "image": pod.serverImage ?? "", "imagePullPolicy": "IfNotPresent",
      // The image has no `sleep`. This waits for input that never comes.
      "args": ["--config-file=/dev/stdin", "--check-config"], "stdin": true,
      "securityContext": Self.containerSecurityContext,
      "resources": ["requests": ["cpu": "0", "memory": "0"], "limits": ["cpu": "100m", "memory": "64Mi"]],
    ]
    var spec: JSONValue = [
      "nodeName": .string(node), "containers": [container], "automountServiceAccountToken": false,
      "enableServiceLinks": false, "terminationGracePeriodSeconds": 1,
    ]
    for field in ["serviceAccountName", "securityContext", "imagePullSecrets", "tolerations"] {
      spec[field] = pod[field]
    }
    let metadata: JSONValue = [
      "name": .string(Names.placeholder(server)), "namespace": .string(identity.namespace),
      "labels": [Names.managedByLabel: .string(Names.fieldManager), Names.placeholderLabel: .string(name)],
      "annotations": [
        Names.placeholderAnnotation: .string(server), "karpenter.sh/do-not-disrupt": "true",
        "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
      ],
      "ownerReferences": [identity.ownerReference(isController: true)],
    ]
    return DesiredObject(type: .pod, object: KubernetesObject(["metadata": metadata, "spec": spec]))
  }
}
