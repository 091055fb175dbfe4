import KubernetesClient

extension ObjectBuilder {
  /// The files that logd reads again whenever they change, and the `logd.yaml` that all servers have proved.
  func configMap() -> DesiredObject {
    let inForce =
      inputs.rollout.flatMap { $0.phase == .irreversible ? nil : $0.fallback.settings } ?? inputs.settingsInForce
    var files = [
      Names.configurationFile: inForce?.text ?? configurationText(),
      Names.addressesFile: addressesText(),
      Names.limitsFile: limitsText + quotasText,
      Names.kafkaAddressesFile: kafkaAddressesText,
      Names.racksFile: racksText,
    ]
    files[Names.restoringPodKey] = restoringPod
    if inputs.tlsMode != .disabled {
      let access = grantedAccess
      files[Names.aclModelFile] = access.model
      files[Names.aclPolicyFile] = access.policy
    }
    if inputs.tlsMode == .managed || inputs.validity.isOfIssuer {
      files[CertificateValidity.file] = header + inputs.validity.text
    }
    var annotations: [String: String] = [:]
    annotations[Names.settingsVersionAnnotation] = inForce.map(\.version) ?? ConfigurationFile.currentVersion
    annotations[Names.fallbackAnnotation] = inputs.rollout?.fallback.canonicalJSON
    return object(
      .configMap, Names.configMap(name), .configuration, annotations: annotations,
      body: ["data": .object(files.mapValues { .string($0) })])
  }

  /// `logd.yaml`: its keys are named as logd's flags. What differs by pod comes from the environment.
  func configurationText() -> String { header + settingsText }

  /// By the beginnings of topics' names. Of two grants of one, the limits of the last are in force.
  private var limitsText: String {
    var lines: [String: String] = [:]
    let grants = Grants(spec.grants, of: identity)
    for grant in spec.grants {
      let limits = [
        ("produce-rate", grant.limits.produceRate), ("consume-rate", grant.limits.consumeRate),
        ("partitions", grant.limits.partitions), ("kept-bytes", grant.limits.keptBytes),
      ].compactMap { key, value in value.map { "\(key): \($0)" } }
      let tag = grants.isSeparate(grant.prefix) ? "!separate " : ""
      if !limits.isEmpty || !tag.isEmpty && lines[grant.prefix] == nil {
        lines[grant.prefix] = "  \("\(grant.prefix)*".quotedForYAML): \(tag){\(limits.joined(separator: ", "))}\n"
      }
    }
    for prefix in spec.prefixesWithoutTopics { lines[prefix] = "  \("\(prefix)*".quotedForYAML): {partitions: 0}\n" }
    return header + "topics:\n" + lines.sorted { $0.key < $1.key }.map(\.value).joined()
  }

  /// The fingerprint in the pods' annotation, so that a change restarts them. It covers the settings but not their
  /// comments, which another version of the operator may word differently.
  var configurationFingerprint: String { Fingerprint(settingsText).text }

  /// The first line of each file.
  var header: String { "# Written by proglog-operator from ProgLog \(name); changes here are undone.\n" }

  var settingsText: String { settings.map { "\($0.key): \($0.value)\n" }.joined() }

  private var settings: [(key: String, value: String)] {
    let headlessHost = "\(Names.headlessService(name)).\(identity.namespace).svc"
    return [
      ("data-dir", Names.dataDirectory),
      ("bind-addr", "0.0.0.0:\(Port.gossip.number)"),
      ("rpc-port", "\(Port.rpc.number)"),
      ("http-port", "\(Port.http.number)"),
      ("ops-port", "\(Port.ops.number)"),
      // Whichever servers run: the headless Service has them all, ready or not.
      ("start-join-addrs", "\(headlessHost):\(Port.gossip.number)"),
      // The operator decides who is a member, and not whoever reaches the gossip port; a restart changes no voter
      // (arcadedb#5275).
      ("membership", "managed"),
      ("client-addresses-file", Self.path(Names.addressesFile)),
    ] + securitySettings + [("log-level", spec.logLevel.rawValue), ("log-format", "json")]
      + logSettings
  }

  private var securitySettings: [(key: String, value: String)] {
    switch inputs.tlsMode {
    // Without TLS logd listens on loopback alone unless told that the network is trusted. Rules it does not take
    // either: nobody shows who it is.
    case .disabled: [("allow-plaintext-on-network", "true")]
    // Certificates have the pods' names in theirs and come from the environment.
    case .managed, .secrets:
      [
        ("acl-model-file", Self.path(Names.aclModelFile)), ("acl-policy-file", Self.path(Names.aclPolicyFile)),
      ]
    }
  }

  private var logSettings: [(key: String, value: String)] {
    let sizes = [
      ("max-store-bytes", spec.log.maxStoreBytes), ("max-index-bytes", spec.log.maxIndexBytes),
      ("max-record-bytes", spec.log.maxRecordBytes), ("max-batch-bytes", spec.log.maxBatchBytes),
      ("retention-bytes", spec.log.retentionBytes),
    ]
    let given = sizes.compactMap { key, bytes in bytes.map { (key, "\($0)") } }
    // The one text of the spec that gets here: quoted, so that it can be no further line.
    // Left out where it is the default: a new line would restart the servers.
    let values = spec.httpValues == .base64 ? [] : [("http-values", "text")]
    return given + values + (spec.log.retentionAge.map { [("retention-age", $0.quotedForYAML)] } ?? [])
  }

  private static func path(_ file: String) -> String { "\(Names.configurationDirectory)/\(file)" }
}

extension String {
  /// As a double-quoted scalar of YAML (1.2 §7.3.1), which reads back as this text whatever is in it.
  var quotedForYAML: String {
    var text = "\"".unicodeScalars
    for scalar in unicodeScalars {
      switch scalar {
      case "\"", "\\": text.append(contentsOf: ["\\", scalar])
      // Controls and what YAML takes for the end of a line: U+0085, U+2028, U+2029.
      case "\u{0}"..."\u{1F}", "\u{7F}"..."\u{9F}", "\u{2028}", "\u{2029}", "\u{FEFF}":
        let digits = String(scalar.value, radix: 16)
        text.append(contentsOf: "\\u\(String(repeating: "0", count: 4 - digits.count))\(digits)".unicodeScalars)
      default: text.append(scalar)
      }
    }
    text.append("\"")
    return String(text)
  }
}

extension ObjectBuilder {
  /// The access rules that the servers are given. If the named ConfigMap is missing, the rules in force stay; without
  /// any, nothing is granted.
  var grantedAccess: AccessRules {
    if spec.acl.configMap == nil {
      return AccessRules(
        rules: spec.acl.rules, users: spec.users, teamUsers: inputs.teams.accepted, header: header)
    }
    return inputs.accessFiles ?? AccessRules(rules: [], users: [], header: header)
  }
}
