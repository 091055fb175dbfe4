import Basics
import KubernetesClient

extension ObjectBuilder {
  /// A pod is restarted when this changes. So it holds what a pod's spec says and a fingerprint of what logd reads when it
  /// starts, and nothing of what logd reads again: addresses, rules, certificates.
  func podTemplate() -> JSONValue {
    var (labels, annotations) = metadata(.server, labels: spec.pods.labels, annotations: spec.pods.annotations)
    annotations[Names.configurationAnnotation] = .string(configurationFingerprint)
    annotations[Names.restartAnnotation] = inputs.restartToken.map { .string($0) }
    if !spec.serviceAccount.annotations.isEmpty {
      let fingerprint = Fingerprint(.object(spec.serviceAccount.annotations.mapValues { .string($0) }))
      annotations[Names.serviceAccountAnnotation] = .string(fingerprint.text)
    }
    var pod: JSONValue = [
      "serviceAccountName": .string(Names.serviceAccount(name)),
      // logd never asks the API server for anything.
      "automountServiceAccountToken": false,
      "enableServiceLinks": false,
      "securityContext": podSecurityContext,
      "terminationGracePeriodSeconds": .integer(spec.pods.terminationGracePeriodSeconds),
      "containers": .array([container()] + spec.additions.sidecars),
      "volumes": volumes,
    ]
    if !spec.imagePullSecrets.isEmpty {
      pod["imagePullSecrets"] = .array(spec.imagePullSecrets.map { ["name": .string($0)] })
    }
    let initContainers = spec.additions.initContainers + restoreContainers
    if !initContainers.isEmpty { pod["initContainers"] = .array(initContainers) }
    for (field, value) in placement(ofReader: false) { pod[field] = value }
    return ["metadata": ["labels": .object(labels), "annotations": .object(annotations)], "spec": pod]
  }

  /// Adds what lets pods of two templates run side by side: a mark by which a rollout tells them apart, and a copy of
  /// their settings, which a server would otherwise take from the ConfigMap that all share.
  func marked(_ template: JSONValue) -> JSONValue {
    var marked = template
    marked["metadata"]?["labels"]?[Names.templateLabel] = .string(Fingerprint(template).text)
    marked["metadata"]?["annotations"]?[Names.settingsAnnotation] = .string(settingsText)
    let file: JSONValue = [
      "path": .string(Names.configurationFile),
      "fieldRef": ["fieldPath": .string("metadata.annotations['\(Names.settingsAnnotation)']")],
    ]
    let volume: JSONValue = ["name": .string(Names.settingsVolume), "downwardAPI": ["items": [file]]]
    let mount: JSONValue = [
      "name": .string(Names.settingsVolume), "mountPath": .string(Names.settingsDirectory), "readOnly": true,
    ]
    var containers = template[path: "spec", "containers"]?.array ?? []
    containers[0]["args"] = [.string("--config-file=\(Names.settingsDirectory)/\(Names.configurationFile)")]
    containers[0]["volumeMounts"] = .array((containers[0]["volumeMounts"]?.array ?? []) + [mount])
    marked["spec"]?["containers"] = .array(containers)
    marked["spec"]?["volumes"] = .array((template[path: "spec", "volumes"]?.array ?? []) + [volume])
    return marked
  }

  /// The restricted Pod Security standard, with the spec's fields laid over it; one that is empty there is left out, for clusters that
  /// choose users and groups themselves. `null` says the same, but `kubectl apply` keeps it to itself.
  var podSecurityContext: JSONValue {
    var context: JSONValue = [
      "runAsNonRoot": true, "runAsUser": Names.userID, "runAsGroup": Names.userID, "fsGroup": Names.userID,
      "fsGroupChangePolicy": "OnRootMismatch", "seccompProfile": ["type": "RuntimeDefault"],
    ]
    for (field, value) in spec.pods.securityContext?.object ?? [:] { context[field] = value == "" ? nil : value }
    return context.withoutNulls
  }

  private var volumes: JSONValue {
    var volumes: [JSONValue] = [
      ["name": .string(Names.configurationVolume), "configMap": ["name": .string(Names.configMap(name))]]
    ]
    if inputs.tlsMode != .disabled {
      volumes.append([
        "name": .string(Names.certificateVolume),
        "secret": ["secretName": .string(Names.serverSecret(name)), "defaultMode": .integer(Self.secretMode)],
      ])
    }
    if let secret = mountedUsersSecret {
      // While it is missing nobody can log in, and everybody else is served.
      volumes.append([
        "name": .string(Names.kafkaUsersVolume),
        "secret": ["secretName": .string(secret), "defaultMode": .integer(Self.secretMode), "optional": true],
      ])
    }
    volumes += [archiveAccess, restoreAccess].flatMap { $0?.volumes ?? [] }
    volumes += externalCertificateVolumes + listenerVolumes
    return .array(volumes + spec.additions.volumes)
  }

  /// `fsGroup` makes the files' group logd's; others see nothing. Written in decimal, as JSON has no octal.
  static let secretMode: Int64 = 0o440
}

extension ObjectBuilder {
  static let containerSecurityContext: JSONValue = [
    "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": ["drop": ["ALL"]],
  ]

  func container() -> JSONValue {
    var container: JSONValue = [
      "name": .string(Names.container),
      "image": .string(spec.image ?? defaults.image),
      "args": [.string("--config-file=\(Names.configurationDirectory)/\(Names.configurationFile)")],
      "env": environment(),
      "ports": .array(
        [
          containerPort("rpc", .rpc), containerPort("gossip-tcp", .gossip),
          containerPort("gossip-udp", .gossip, protocol: "UDP"), containerPort("http", .http),
          containerPort("ops", .ops),
        ] + (Port.ofKafka + registryPorts).map { containerPort($0.rawValue, $0) } + listenerContainerPorts),
      // Opening a large log after a crash may take long; nothing else is probed until it is done: up to ten minutes.
      "startupProbe": probe("/startupz", period: 2, failures: 300),
      // A process that answers nothing for a minute is stuck. Liveness never depends on the other servers.
      "livenessProbe": probe("/livez", period: 10, failures: 6),
      "readinessProbe": probe("/readyz", period: 5, failures: 2),
      "securityContext": Self.containerSecurityContext,
      "volumeMounts": mounts,
      // The kubelet then copies the last lines of a failed server into the pod's status.
      "terminationMessagePolicy": "FallbackToLogsOnError",
    ]
    container["imagePullPolicy"] = spec.imagePullPolicy.map { .string($0.rawValue) }
    container["resources"] = resources()
    return container
  }

  /// Whole directories: the kubelet never updates a file that was mounted by its `subPath`.
  private var mounts: JSONValue {
    var mounts: [JSONValue] = [
      ["name": .string(Names.dataVolume), "mountPath": .string(Names.volumeDirectory)],
      [
        "name": .string(Names.configurationVolume), "mountPath": .string(Names.configurationDirectory),
        "readOnly": true,
      ],
    ]
    if inputs.tlsMode != .disabled {
      mounts.append([
        "name": .string(Names.certificateVolume), "mountPath": .string(Names.certificateDirectory), "readOnly": true,
      ])
    }
    if mountedUsersSecret != nil {
      mounts.append([
        "name": .string(Names.kafkaUsersVolume), "mountPath": .string(Names.kafkaUsersDirectory), "readOnly": true,
      ])
    }
    mounts += archiveAccess?.mounts ?? []
    mounts += externalCertificateMounts + listenerMounts
    return .array(mounts + spec.additions.volumeMounts)
  }

  /// The environment variables: settings that differ between pods, and the paths of their certificates. A variable can
  /// only use those before it.
  private func environment() -> JSONValue {
    let service = "\(Names.headlessService(name)).\(identity.namespace).svc"
    var variables = [
      Self.variable("LOGD_NODE_NAME", from: "metadata.name"),
      Self.variable(Names.podAddressVariable, from: "status.podIP"),
      // A DNS name: a pod's IP does not outlive it (consul-k8s#561).
      Self.variable("LOGD_ADVERTISE_RPC_ADDR", "\(Self.nodeName).\(service):\(Port.rpc.number)"),
      // Gossip finds out who is alive where, so that an IP does no harm. An IPv6 address needs the brackets, and logd
      // takes an IPv4 address in them too.
      Self.variable("LOGD_ADVERTISE_GOSSIP_ADDR", "[$(\(Names.podAddressVariable))]:\(Port.gossip.number)"),
    ]
    if inputs.tlsMode != .disabled { variables += Self.certificateVariables }
    // Servers ignore variables with this prefix that they do not know, so `spec.image` may be older.
    variables.append(Self.variable("PROGLOG_LIMITS_FILE", "\(Names.configurationDirectory)/\(Names.limitsFile)"))
    variables += kafkaVariables + archiveVariables + registryVariables
    if let deadline = spec.log.eraseWithin { variables.append(Self.variable("PROGLOG_ERASE_WITHIN", deadline)) }
    if let time = spec.log.offsetsRetention { variables.append(Self.variable("PROGLOG_OFFSETS_RETENTION", time)) }
    if !spec.proxyProtocolFrom.isEmpty {
      let ranges = spec.proxyProtocolFrom.sorted().joined(separator: ",")
      variables.append(Self.variable("PROGLOG_PROXY_PROTOCOL_FROM", ranges))
    }
    if ioThreads > 0 { variables.append(Self.variable(Self.ioThreadsVariable, "\(ioThreads)")) }
    return .array(variables + settingsVariables + spec.additions.environment)
  }

  static let ioThreadsVariable = "PROGLOG_IO_THREADS"

  /// A server sees only its CPU limit, and not its request.
  private var ioThreads: Int {
    let resources = spec.pods.resources
    // Kubernetes takes the limit for a missing request.
    guard let request = (resources.requests["cpu"] ?? resources.limits["cpu"]).flatMap({ Quantity($0) }),
      !spec.additions.environment.contains(where: { $0["name"]?.string?.hasSuffix("_IO_THREADS") == true })
    else { return 0 }
    return IOThreads.count { Quantity("\($0)").map { $0 <= request } == true }
  }

  /// The pod's name, which the kubelet puts in.
  private static let nodeName = "$(LOGD_NODE_NAME)"

  /// Every pod sees the certificates of all; it picks its own by its name.
  private static let certificateVariables: [JSONValue] = [
    ("LOGD_PEER_TLS_CERT_FILE", Names.nodeCertificate(nodeName)),
    ("LOGD_PEER_TLS_KEY_FILE", Names.nodeKey(nodeName)),
    ("LOGD_PEER_TLS_CA_FILE", Names.trustKey),
    ("LOGD_SERVER_TLS_CERT_FILE", Names.serverCertificate(nodeName)),
    ("LOGD_SERVER_TLS_KEY_FILE", Names.serverKey(nodeName)),
    ("LOGD_SERVER_TLS_CA_FILE", Names.trustKey),
    ("LOGD_GOSSIP_KEYRING_FILE", Names.gossipKeyring),
  ].map { variable($0, "\(Names.certificateDirectory)/\($1)") }

  static func variable(_ name: String, _ value: String) -> JSONValue {
    ["name": .string(name), "value": .string(value)]
  }

  static func variable(_ name: String, from field: String) -> JSONValue {
    ["name": .string(name), "valueFrom": ["fieldRef": ["fieldPath": .string(field)]]]
  }

  private func containerPort(_ name: String, _ port: Port, protocol: String = "TCP") -> JSONValue {
    ["name": .string(name), "containerPort": .integer(port.number), "protocol": .string(`protocol`)]
  }

  /// - Parameter period: seconds between two probes; also how long one may take, at most five.
  private func probe(_ path: String, period: Int64, failures: Int64) -> JSONValue {
    [
      "httpGet": ["path": .string(path), "port": "ops"],
      "periodSeconds": .integer(period), "timeoutSeconds": .integer(min(period, 5)),
      "failureThreshold": .integer(failures),
    ]
  }

  private func resources() -> JSONValue? {
    let resources = spec.pods.resources
    let lists = ["requests": resources.requests, "limits": resources.limits].filter { !$0.value.isEmpty }
    guard !lists.isEmpty else { return nil }
    return .object(lists.mapValues { .object($0.mapValues { .string($0) }) })
  }
}
