import Basics
import KafkaServer

/// Turns the settings of Kafka's ports into one list of listeners. Nothing else reads those settings.
extension NodeConfiguration {
  /// The port of the listener `default`; nil: there is none. An upgrade opens no port on the network, and takes none from another listener.
  var kafkaPort: Int? {
    let isUsualPortFree = ![bindAddress.port, rpcPort, httpPort, opsPort].contains(KafkaSettings.usualPort)
    let isImplied = bindAddress.isLoopback && isUsualPortFree && kafka.listeners.isEmpty
    return kafka.port ?? (isImplied ? KafkaSettings.usualPort : nil)
  }

  static let passwordAdvice =
    "set --server-tls-cert-file and the other TLS files, after which a listener may still have tls=false; "
    + "to try logins on loopback, use --dev with --\(SettingKey.kafkaUsersFile.rawValue)"

  /// The security of a listener that does not choose its own.
  var usualKafkaSecurity: ListenerSecurity { security(usesTLS: nil, logins: nil) }

  var kafkaListeners: [KafkaListener] {
    var listeners: [KafkaListener] = []
    if let kafkaPort {
      var listener = KafkaListener(
        name: KafkaListener.defaultName, port: kafkaPort, security: usualKafkaSecurity,
        addresses: .own(kafka.advertised))
      listener.portFlag = kafka.port.map { _ in "--\(SettingKey.kafkaPort.rawValue)" }
      listeners.append(listener)
    }
    if let port = kafka.externalPort, let file = kafka.addressesFile {
      var listener = KafkaListener(
        name: KafkaListener.externalName, port: port, security: usualKafkaSecurity, addresses: .file(file))
      if let chain = kafka.externalCertificateFile, let key = kafka.externalKeyFile {
        listener.certificate = .init(chain: chain, key: key)
      }
      listener.portFlag = "--\(SettingKey.kafkaExternalPort.rawValue)"
      listeners.append(listener)
    }
    return listeners + kafka.listeners.map(listener)
  }

  /// The host at which others reach the gRPC API. A listener advertises it too, unless it has another.
  var advertisedHost: String {
    if let advertiseRPCAddress { return advertiseRPCAddress.host }
    guard HostPort.fault(inAdvertised: bindAddress.host) != nil else { return bindAddress.host }
    return advertiseGossipAddress?.host ?? machineHost ?? bindAddress.host
  }

  private func listener(_ setting: ListenerSetting) -> KafkaListener {
    var listener = KafkaListener(
      name: setting.name, port: setting.port, security: security(usesTLS: setting.usesTLS, logins: setting.logins),
      addresses: setting.addresses)
    listener.certificate = setting.certificate
    listener.portFlag = "--\(SettingKey.kafkaListener.rawValue) name=\(setting.name),port=PORT"
    return listener
  }

  /// Without certificates there is a file only with `--dev`, which imitates logins.
  private var hasPasswords: Bool { serverTLS != nil || kafka.usersFile != nil }

  /// By default a listener takes the logins that the node can check, and is open only if there are none. A token can be
  /// replayed elsewhere, so it is taken without TLS only when that is asked for.
  private func security(usesTLS: Bool?, logins: [ListenerSecurity.Login]?) -> ListenerSecurity {
    let usesTLS = usesTLS ?? (serverTLS != nil)
    var usual: [ListenerSecurity.Login] = [hasPasswords ? .password : .anonymous]
    if usesTLS { usual += tokens.issuer == nil ? [.certificate] : [.certificate, .token] }
    return ListenerSecurity(usesTLS: usesTLS, logins: logins ?? usual)
  }

  /// - Parameter origin: says where `kafka-listener` was set.
  func checkListeners(origin: String) throws(ConfigurationError) {
    guard kafka.listeners.count <= ListenerSetting.maximumCount else {
      throw ConfigurationError(
        origin: origin, problem: "there are \(kafka.listeners.count) listeners",
        allowed: "use at most \(ListenerSetting.maximumCount)")
    }
    let names = kafkaListeners.map(\.name)
    for listener in kafka.listeners.map(listener) {
      guard names.count(where: { $0 == listener.name }) == 1 else {
        throw ConfigurationError(
          origin: origin, problem: "two listeners have the name \(listener.name)",
          allowed: "give each its own")
      }
      if let (problem, allowed) = faultInSecurity(of: listener) {
        throw ConfigurationError(origin: origin, problem: "listener \(listener.name): \(problem)", allowed: allowed)
      }
    }
  }

  private func faultInSecurity(of listener: KafkaListener) -> (problem: String, allowed: String)? {
    let security = listener.security
    if security.usesTLS, serverTLS == nil {
      return ("it has TLS, but the node has none", "set --server-tls-cert-file and the other TLS files too")
    }
    if !security.usesTLS, security.logins.contains(.certificate) {
      return ("a login by certificate needs TLS", "set tls=true, or choose another login")
    }
    if !security.usesTLS, listener.certificate != nil {
      return ("it has a cert-file, but no TLS", "set tls=true, or remove cert-file and key-file")
    }
    if security.admitsAnybody, security.usesSASL {
      return ("login=none cannot be combined with passwords or tokens", "give those clients another listener")
    }
    if security.logins.contains(.password), !hasPasswords {
      return ("passwords need the node's certificates", Self.passwordAdvice)
    }
    if security.logins.contains(.token), tokens.issuer == nil {
      return ("the node accepts no tokens", "set --token-issuer, --token-audience and --token-jwks too")
    }
    guard !security.usesTLS, !bindAddress.isLoopback, !allowPlaintextOnNetwork else { return nil }
    return (
      "without TLS, anyone on the way to \(bindAddress.host) could read and change what its clients send",
      "set tls=true, or accept the risk with --\(SettingKey.allowPlaintextOnNetwork.rawValue)"
    )
  }
}
