import KubernetesClient

/// The additions to the pods for `spec.settings`.
extension ObjectBuilder {
  /// The settings are in the pod and not in the ConfigMap, which all servers share: a pod that is put back has its old settings again.
  /// Their prefix makes them win over `spec.env`, and makes an image that lacks one refuse it.
  var settingsVariables: [JSONValue] {
    spec.settings.sorted { $0.key < $1.key }.map { name, value in
      // The kubelet would expand `$(NAME)`, and turn `$$` into `$`.
      Self.variable("LOGD_" + name.uppercased().replacing("-", with: "_"), value.replacing("$", with: "$$"))
    }
  }

  /// Refuses `spec.settings` and the listeners if logd would not start with them in these pods.
  func checkSettings() throws(InvalidSpec) {
    var plain = self
    // Hibernation is how the TLS mode changes, and no server starts during it.
    if spec.isHibernated { plain.spec.kafka.listeners = [] }
    if spec.isHibernated, inputs.tlsMode == .disabled { plain.spec.kafka.usersSecret = nil }
    if !spec.isHibernated { try spec.checkPasswords(with: inputs.tlsMode) }
    try plain.spec.checkListeners(with: inputs.tlsMode)
    guard !spec.settings.isEmpty, let check = defaults.settingsCheck else { return }
    plain.spec.settings = [:]
    let container = plain.container()
    let mounts = (container["volumeMounts"]?.array ?? []).compactMap { $0["mountPath"]?.string }
    let fault = check(spec.settings, configurationText(), sampleEnvironment(of: container)) { path in
      path.hasPrefix("/") && mounts.contains { ProgLogSpec.PodAdditions.isWithin(path, $0) }
    }
    guard let fault else { return }
    throw spec.settings[fault.origin] == nil
      ? InvalidSpec(field: "spec.settings", message: "cannot be used, because of \(fault.origin): \(fault.problem)")
      : InvalidSpec(field: "spec.settings.\(fault.origin)", message: "is not valid: \(fault.problem)")
  }

  /// The variables as the first server would see them, without those whose values only the kubelet knows.
  private func sampleEnvironment(of container: JSONValue) -> [String: String] {
    let fields = ["metadata.name": Names.pod(name, 0), "status.podIP": "127.0.0.1"]
    var environment: [String: String] = [:]
    for variable in container["env"]?.array ?? [] {
      let field = variable[path: "valueFrom", "fieldRef", "fieldPath"]?.string
      guard let name = variable["name"]?.string, let text = variable["value"]?.string ?? field.flatMap({ fields[$0] })
      else { continue }
      let value = environment.reduce(text) { $0.replacing("$(\($1.key))", with: $1.value) }
      environment[name] = value.contains("$(") ? nil : value
    }
    return environment
  }
}
