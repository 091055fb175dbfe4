import Certificates
import FoundationEssentials
import KubernetesClient

extension PublishedLog {
  /// In the servers' logs, this tells a person from the operator.
  private static let administratorName = "kubectl-proglog"
  /// Long enough for a console that stays open during an incident. The key ends with the process.
  private static let administratorLifetime = Duration.seconds(24 * 60 * 60)

  /// The connection settings of an administrator, from the log's Secrets.
  func administratorContext(isInside: Bool, _ client: RESTClient) async throws(ContextError) -> ContextFile.Context {
    var context = try self.context(nil, isInside: isInside)
    var secrets: [String: SecretContents] = [:]
    for name in self.administratorSecrets {
      let key = ObjectKey(namespace: self.log.namespace, name: name)
      do { secrets[name] = SecretContents(try await client.get(.secret, key)) } catch {
        let remedy = error.isForbidden ? ". Ask for that permission, or use 'logctl --kube' as one of its users" : ""
        throw ContextError(description: "an administrator's certificate needs the Secret \(key): \(error)\(remedy)")
      }
    }
    context.tls = try self.administratorTLS(secrets, now: Date())
    return context
  }

  /// The mode in force, which is not the spec's while a change waits for hibernation.
  private var tlsMode: String {
    self.log.status["tlsMode"]?.string ?? self.log.spec[path: "tls", "mode"]?.string ?? "Managed"
  }

  /// The Secret with the key comes first.
  var administratorSecrets: [String] {
    let name = self.log.name
    return switch self.tlsMode {
    case "Disabled": []
    case "Secrets": [self.log.spec[path: "tls", "adminSecret"]?.string ?? "\(name)-admin", "\(name)-tls"]
    default: ["\(name)-ca"]
    }
  }

  /// Does what the operator does for itself: signs a certificate with the log's authority, or takes the one that it was given.
  ///
  /// - Returns: nil when the servers speak plaintext.
  func administratorTLS(_ secrets: [String: SecretContents], now: Date) throws(ContextError) -> TLSFields? {
    guard let name = self.administratorSecrets.first else { return nil }
    func text(_ key: String, in secret: String = name) throws(ContextError) -> String {
      guard let text = secrets[secret]?[key], !text.isEmpty else {
        throw ContextError(
          description: "the Secret \(self.log.namespace)/\(secret) is missing or has no \(key): "
            + "'kubectl proglog status' shows what the operator waits for")
      }
      return text
    }
    if self.tlsMode == "Secrets" {
      let servers = secrets["\(self.log.name)-tls"]
      // With an issuer, the servers' Secret has the pair that they accept, while a renewed one may be ahead of them.
      if let certificate = servers?["operator.crt"], let key = servers?["operator.key"], let trust = servers?["ca.crt"]
      {
        return TLSFields(ca: .text(trust), cert: .text(certificate), key: .text(key))
      }
      let trust = [try text("ca.crt"), servers?["ca.crt"] ?? ""].joined(separator: "\n")
      return TLSFields(ca: .text(trust), cert: .text(try text("tls.crt")), key: .text(try text("tls.key")))
    }
    // After the loss of a key, only its successor can sign.
    let isLost = secrets[name]?["ca.key"] == nil && secrets[name]?["ca-next.key"] != nil
    let signer = try text(isLost ? "ca-next.crt" : "ca-signing.crt")
    let key = try text(isLost ? "ca-next.key" : "ca.key")
    let trust = try text("ca.crt")
    do {
      let request = try CertificateRequest(
        profile: .admin, name: Self.administratorName, lifetime: Self.administratorLifetime)
      let issued = try CertificateAuthority(certificatePEM: signer, privateKeyPEM: key).issue(request, now: now)
      return TLSFields(
        ca: .text(trust), cert: .text(try issued.certificateText()), key: .text(try issued.privateKeyText()))
    } catch {
      throw ContextError(description: "the authority in the Secret \(self.log.namespace)/\(name) cannot sign: \(error)")
    }
  }
}
