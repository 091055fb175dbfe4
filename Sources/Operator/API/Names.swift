import KubernetesClient

/// Every label, annotation, port, path and object name that the operator gives. Selectors are frozen API: a StatefulSet's
/// cannot be changed, and a Service whose selector changes before the pods' labels do serves nobody (strimzi#12706).
enum Names {
  static let fieldManager = "proglog-operator"

  // MARK: Labels

  static let nameLabel = "app.kubernetes.io/name"
  static let instanceLabel = "app.kubernetes.io/instance"
  static let componentLabel = "app.kubernetes.io/component"
  static let managedByLabel = "app.kubernetes.io/managed-by"
  static let application = "proglog"
  /// On what is made in the namespace of a team: where its log is.
  static let logNamespaceLabel = "proglog.io/log-namespace"
  /// On a pod: a fingerprint of the template that it was created from.
  static let templateLabel = "proglog.io/template"
  /// On a pod that only keeps a node from looking empty: the name of its log.
  static let placeholderLabel = "proglog.io/placeholder-in"
  /// The label selector of the informers that watch child objects.
  static let childSelector = "\(managedByLabel)=\(fieldManager)"
  /// Set by the StatefulSet controller on each pod.
  static let podNameLabel = "statefulset.kubernetes.io/pod-name"
  static let podIndexLabel = "apps.kubernetes.io/pod-index"
  static let revisionLabel = "controller-revision-hash"
  /// Set by Kubernetes on nodes.
  static let zoneLabel = "topology.kubernetes.io/zone"
  static let hostLabel = "kubernetes.io/hostname"
  /// Labels and annotations under these belong to the operator, whatever the spec says.
  static let reservedPrefixes = ["app.kubernetes.io/", "proglog.io/", "statefulset.kubernetes.io/", revisionLabel]

  enum Component: String {
    case server
    case client
    /// The Services of single pods.
    case access
    case configuration
    /// Secrets with keys and certificates.
    case certificates
    /// Secrets of `spec.users`.
    case user
    /// Secrets that cert-manager writes, from which those of users are copied.
    case issued
    /// A claim that shows whether a volume can be had.
    case volumeTrial = "volume-trial"
  }

  static func selector(_ instance: String) -> [String: JSONValue] {
    [nameLabel: .string(application), instanceLabel: .string(instance)]
  }

  static func labels(_ instance: String, _ component: Component) -> [String: JSONValue] {
    var labels = selector(instance)
    labels[componentLabel] = .string(component.rawValue)
    labels[managedByLabel] = .string(fieldManager)
    return labels
  }

  /// On what is made for a ProgLogMirror: its name.
  static let mirrorLabel = "proglog.io/mirror"

  /// The pods that copy into a log.
  static func copierSelector(_ instance: String) -> [String: JSONValue] {
    [nameLabel: "proglog-mirror", "proglog.io/log": .string(instance)]
  }

  /// The selector in the form that `kubectl get -l` and the scale subresource take.
  static func selectorText(_ instance: String) -> String {
    "\(instanceLabel)=\(instance),\(nameLabel)=\(application)"
  }

  // MARK: Annotations

  /// A fingerprint of what was last applied: tells that we no longer want a field that is still there.
  static let appliedAnnotation = "proglog.io/applied"
  /// A fingerprint of what admission made of the last apply, if it changed anything.
  static let admittedAnnotation = "proglog.io/admitted"
  /// A fingerprint of logd.yaml on the pod template, so that a changed configuration restarts the pods.
  static let configurationAnnotation = "proglog.io/configuration"
  /// On a pod: the text of its own logd.yaml.
  static let settingsAnnotation = "proglog.io/settings"
  /// On a placeholder: the pod whose node it keeps.
  static let placeholderAnnotation = "proglog.io/placeholder-for"
  /// On a pod, by a person: with the value `true`, it is restarted although it seems unable to return.
  static let restartAnywayAnnotation = "proglog.io/restart-anyway"
  /// A fingerprint of the service account's annotations on the pod template. EKS gives a pod its role only at creation.
  static let serviceAccountAnnotation = "proglog.io/service-account"
  /// On a pod: see `FileRefresh`.
  static let refreshAnnotation = "proglog.io/refresh"
  /// On the ConfigMap: the version of the settings in its logd.yaml; see `ConfigurationFile`.
  static let settingsVersionAnnotation = "proglog.io/settings-version"
  /// On Secrets and claims: the fingerprint of the labels and annotations that the spec gives to every object.
  static let commonMetadataAnnotation = "proglog.io/common-metadata"
  /// On events: the pass that they are from, as in the operator's log.
  static let reconcileAnnotation = "proglog.io/reconcile"
  /// On the StatefulSet: the mode of TLS that its servers run with, which only stopped servers can change.
  static let tlsModeAnnotation = "proglog.io/tls-mode"

  /// On the StatefulSet: the fingerprint of the template that it has or is to get, if that had its turn among the logs (`RolloutTurns`).
  static let rolloutAnnotation = "proglog.io/rollout"
  /// On the ConfigMap, a `Fallback`; on the StatefulSet, its digest.
  static let fallbackAnnotation = "proglog.io/fallback"
  /// On the StatefulSet: how the readers' pods differ from its template.
  static let readerPodsAnnotation = "proglog.io/reader-pods"

  /// On a claim: the UID of the pod that is or was restarted to end a colocation.
  static let movedAnnotation = "proglog.io/moved-pod"

  /// On a claim: its server is to get another one, of another class or a smaller one. The value is `class`, or
  /// the size from which the spec was lowered.
  static let replacedAnnotation = "proglog.io/replaced"
  /// On a claim template that asks for more than `spec.storage.size` did when it was made: that size.
  static let specSizeAnnotation = "proglog.io/spec-size"
  /// On a claim, by a person: with the value `true`, its server is replaced by one with a new volume.
  static let replaceAnnotation = "proglog.io/replace"
  /// On a ProgLog, by a person: volumes of the class that it names can be had, so they are replaced without a trial.
  static let volumesAvailableAnnotation = "proglog.io/volumes-available"

  // MARK: Annotations that a person sets on a ProgLog

  /// Anything but a no: the operator does nothing but report.
  static let pausedAnnotation = "proglog.io/paused"
  /// Any text that is not `status.certificates.lastRoll`: the authority gets a new key.
  static let rollAuthorityAnnotation = "proglog.io/roll-authority"
  /// The token of `status.recovery`: one survivor goes on without the quorum that is lost.
  static let recoverAnnotation = "proglog.io/recover"
  /// Any text: every pod that was made under another one is restarted in turn.
  static let restartAnnotation = "proglog.io/restart"
  /// A time: retention and merges are on hold until then, at least.
  static let holdUntilAnnotation = "proglog.io/hold-until"
  /// The time of `status.heldUntil`: that hold ends now.
  static let resumeAnnotation = "proglog.io/resume"
  /// Names of topics, with commas between them, whose deletion is called off.
  static let keepTopicsAnnotation = "proglog.io/keep-topics"
  /// Names of queues, with commas between them, whose deletion is called off.
  static let keepQueuesAnnotation = "proglog.io/keep-queues"
  /// On a ProgLogTopic: `status.lastLoss.time`, once a person has seen the loss.
  static let lossSeenAnnotation = "proglog.io/loss-seen"
  /// On a ProgLogMirror, `true` passes `--ignore-schema-ids` to its copier.
  static let ignoreSchemaIDsAnnotation = "proglog.io/ignore-schema-ids"

  /// Set by the chart `proglog`: the value `replicas` that it applied last.
  static let chartReplicasAnnotation = "proglog.io/chart-replicas"

  // MARK: Objects

  /// `controller-revision-hash` is the StatefulSet's name, `-` and up to ten characters, in a label of at most 63.
  static let longestName = 52

  static func statefulSet(_ instance: String) -> String { instance }
  static func clientService(_ instance: String) -> String { instance }
  static func headlessService(_ instance: String) -> String { "\(instance)-headless" }
  static func readerSet(_ instance: String) -> String { "\(instance)-reader-set" }
  static func configMap(_ instance: String) -> String { "\(instance)-config" }
  /// The keys of the authority, which no pod ever sees.
  static func authoritySecret(_ instance: String) -> String { "\(instance)-ca" }
  /// Certificates and keys of the servers, mounted by all of them.
  static func serverSecret(_ instance: String) -> String { "\(instance)-tls" }
  /// `LOG-user-NAME`. What a Secret's name cannot hold, such as the `@` of `ada@example.com`, becomes a `-`, and a fingerprint of the whole
  /// name tells those apart that would be one then: 52, 6, 64 and 9 characters of the 253 that there may be.
  static func userSecret(_ instance: String, _ user: String) -> String {
    let prefix = "\(instance)-user-"
    if user.isEmpty || Syntax.isLabel(user) { return prefix + user }
    let readable = user.lowercased().map { $0.isLetter || $0.isNumber ? $0 : "-" }
    return "\(prefix)\(String(readable))-\(Fingerprint(user).text.prefix(8))"
  }
  static func serviceAccount(_ instance: String) -> String { "\(instance)-server" }
  static func disruptionBudget(_ instance: String) -> String { instance }
  static func networkPolicy(_ instance: String) -> String { instance }
  static func podMonitor(_ instance: String) -> String { instance }
  static func pod(_ instance: String, _ ordinal: Int) -> String { "\(instance)-\(ordinal)" }
  static func placeholder(_ pod: String) -> String { "\(pod)-placeholder" }
  static func podService(_ instance: String, _ ordinal: Int) -> String { pod(instance, ordinal) }
  static let dataVolume = "data"
  static func claim(_ instance: String, _ ordinal: Int) -> String { "\(dataVolume)-\(pod(instance, ordinal))" }

  /// The ordinal of a pod of this name; nil for any other name. `log-07` is none.
  static func ordinal(_ pod: String, of instance: String) -> Int? {
    guard pod.hasPrefix("\(instance)-"), let ordinal = Int(pod.dropFirst(instance.utf8.count + 1)), ordinal >= 0,
      pod == self.pod(instance, ordinal)
    else { return nil }
    return ordinal
  }

  /// The host name that a member of the cluster advertises. It outlives the pod (consul-k8s#561).
  static func memberHost(_ instance: String, _ ordinal: Int, in namespace: String) -> String {
    "\(pod(instance, ordinal)).\(headlessService(instance)).\(namespace).svc"
  }

  // MARK: Keys of the Secrets

  /// Trusted authorities; in every Secret.
  static let trustKey = "ca.crt"
  /// The signing key of the authority Secret, and the one that signs after the next stage of a roll.
  static let authorityKey = "ca.key"
  static let authorityCertificate = "ca-signing.crt"
  static let nextAuthorityKey = "ca-next.key"
  static let nextAuthorityCertificate = "ca-next.crt"
  /// In the server Secret, by pod: what it shows to other nodes, and to clients.
  static func nodeCertificate(_ pod: String) -> String { "\(pod).node.crt" }
  static func nodeKey(_ pod: String) -> String { "\(pod).node.key" }
  static func serverCertificate(_ pod: String) -> String { "\(pod).server.crt" }
  static func serverKey(_ pod: String) -> String { "\(pod).server.key" }
  static let gossipKeyring = "gossip.keyring"
  /// In users' Secrets: where the servers are, and a configuration of logctl that has all that the Secret has.
  static let addressesKey = "addrs"
  static let httpAddressesKey = "http-addrs"
  static let kafkaAddressesKey = "kafka-addrs"
  static let kafkaExternalAddressesKey = "kafka-external-addrs"
  static let logctlKey = "logctl.yaml"
  /// As Kubernetes names them in Secrets of type kubernetes.io/tls.
  static let certificateKey = "tls.crt"
  static let privateKeyKey = "tls.key"

  // MARK: Inside the pod

  static let container = "logd"
  static let configurationFile = "logd.yaml"
  static let configurationDirectory = "/etc/proglog"
  /// In the ConfigMap: where clients reach each server, and the ACL. Read again by logd when they change.
  static let addressesFile = "addresses.yaml"
  static let aclModelFile = "acl-model.conf"
  static let aclPolicyFile = "acl-policy.csv"
  /// In the ConfigMap: what teams may use. Read again by logd when it changes.
  static let limitsFile = "limits.yaml"
  static let kafkaAddressesFile = "kafka-addresses.yaml"
  static let racksFile = "racks.yaml"
  /// Where the Secret of `spec.kafka.usersSecret` is mounted, and its key.
  static let kafkaUsersVolume = "proglog-kafka-users"
  static let kafkaUsersDirectory = "/etc/proglog-kafka-users"
  static let kafkaUsersFile = "users.yaml"
  static let archiveVolume = "proglog-archive"
  /// Also the name of the volume with its credentials.
  static let restoreContainer = "proglog-restore"
  static let restoringPodKey = "restoring-pod"
  static let certificateDirectory = "/etc/proglog-tls"
  static let volumeDirectory = "/var/lib/proglog"
  static let settingsDirectory = "/etc/proglog-settings"
  static let settingsVolume = "proglog-settings"
  static let directories = [configurationDirectory, certificateDirectory, volumeDirectory]
  static let configurationVolume = "configuration"
  static let certificateVolume = "certificates"
  static let volumes = [dataVolume, configurationVolume, certificateVolume]
  /// Without logd's prefix, under which it takes every variable for a setting.
  static let podAddressVariable = "POD_IP"
  static let registryPortVariable = "PROGLOG_REGISTRY_PORT"
  /// Below the volume's root, which on ext4 holds lost+found.
  static let dataDirectory = "/var/lib/proglog/data"
  /// The user and group of the image.
  static let userID: JSONValue = 65_532
}

/// The ports of a server, by the names that Services and probes use.
enum Port: String, CaseIterable {
  case rpc
  case gossip
  case http
  case ops
  case kafka
  /// Its clients are told the servers' addresses outside the cluster.
  case kafkaExternal = "kafka-external"
  /// It is open only with `spec.schemaRegistry`.
  case registry

  static let ofKafka = [kafka, kafkaExternal]

  var number: Int64 {
    switch self {
    case .rpc: 8400
    case .gossip: 8401
    case .http: 8080
    case .ops: 8402
    case .kafka: 9092
    case .kafkaExternal: 9094
    case .registry: 8081
    }
  }
}
