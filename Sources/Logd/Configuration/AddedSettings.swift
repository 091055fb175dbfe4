/// Applies a node's rules to settings that somebody wants to add to it, so that the operator can refuse them before a server restarts.
/// It reads no file.
///
/// - Parameters:
///   - added: values by the names of settings. They override the others.
///   - file: the text of the node's configuration file.
///   - environment: its variables.
///   - isMounted: whether the node will find a file at a path.
/// - Returns: nil if the node would accept them. `origin` is a key of `added`, unless the fault is in the others.
package func faultOfLogdSettings(
  _ added: [String: String], file: String, environment: [String: String], isMounted: (String) -> Bool
) -> (origin: String, problem: String)? {
  do throws(ConfigurationError) {
    var settings = try RawSettings(yaml: file, file: "logd.yaml")
    settings.override(with: try RawSettings(environment: environment))
    let own = try RawSettings(named: added)
    settings.override(with: own)
    let configuration = try NodeConfiguration(settings, hostName: "logd")
    for key in SettingKey.allCases where key.setting.shape == .path {
      guard let path = own[key]?.text, !isMounted(path) else { continue }
      if key == .tokenKeys, case .url = configuration.tokens.keySource { continue }
      throw ConfigurationError(
        origin: key.rawValue, problem: "no volume is mounted at \(path)",
        allowed: "add one with spec.volumes and spec.volumeMounts, and write the full path")
    }
    return nil
  } catch {
    return (error.origin, error.problem + (error.allowed.isEmpty ? "" : "; \(error.allowed)"))
  }
}
