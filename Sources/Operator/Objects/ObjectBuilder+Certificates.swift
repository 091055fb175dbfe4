import Certificates
import KubernetesClient

extension ObjectBuilder {
  /// The Certificates from which cert-manager writes the Secrets of the servers, the operator and `spec.users`.
  func certificateResources() -> [DesiredObject] {
    guard inputs.hasCertificateKind, let prefix = spec.tls.secretPrefix, let admin = spec.tls.adminSecret else {
      return []
    }
    let servers = inputs.ordinals.map {
      certificate(Names.copiedSecret(prefix, $0), .node, for: Names.pod(name, $0), hosts: certificateNames($0))
    }
    let users = spec.users.map {
      certificate(Names.userSecret(name, $0.name), .client, for: $0.name, secretMetadata: $0.secret)
    }
    return servers + [certificate(admin, .admin, for: Names.fieldManager)] + users
  }

  private func certificate(
    _ secret: String, _ profile: CertificateProfile, for commonName: String, hosts: [String] = [],
    secretMetadata: ProgLogSpec.Metadata = .init()
  ) -> DesiredObject {
    let seconds = spec.tls.leafLifetime
    let metadata = metadata(.certificates, labels: secretMetadata.labels, annotations: secretMetadata.annotations)
    var body: JSONValue = [
      "secretName": .string(secret), "commonName": .string(commonName),
      // This is how Go prints a duration, so that a webhook that rewrites it changes nothing.
      "duration": .string("\(seconds / 3600)h\(seconds / 60 % 60)m\(seconds % 60)s"),
      // Java reads keys in no other encoding.
      "privateKey": ["algorithm": "ECDSA", "size": 256, "encoding": "PKCS8", "rotationPolicy": "Always"],
      // With our labels the Secret is watched, and a renewal is copied at once.
      "secretTemplate": ["labels": .object(metadata.labels)],
    ]
    body["issuerRef"] = spec.tls.issuer?.json
    if !metadata.annotations.isEmpty { body["secretTemplate"]?["annotations"] = .object(metadata.annotations) }
    let valid = hosts.compactMap(Self.canonical)
    let lists: [String: [String]] = [
      "usages": ["digital signature", "client auth"] + (profile == .node ? ["server auth"] : []),
      "uris": [RoleMark.uri(of: profile)].compactMap(\.self),
      "dnsNames": valid.filter { !Syntax.isIPAddress($0) }, "ipAddresses": valid.filter { Syntax.isIPAddress($0) },
    ]
    for (field, values) in lists where !values.isEmpty { body[field] = .array(values.map(JSONValue.string)) }
    return object(.certificate, secret, .certificates, body: ["spec": body])
  }
}
