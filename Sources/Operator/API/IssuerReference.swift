import KubernetesClient

/// `spec.tls.issuerRef`, as in a Certificate of cert-manager, which also supplies the defaults.
struct IssuerReference: Sendable, Hashable {
  var name: String
  var kind: String?
  var group: String?

  var json: JSONValue {
    .object(["name": name, "kind": kind, "group": group].compactMapValues { $0.map(JSONValue.string) })
  }
}

extension IssuerReference {
  init?(_ reader: SpecReader) throws(InvalidSpec) {
    guard !reader.isEmpty else { return nil }
    name = try reader.required("name", reader.string("name", allowed: "an issuer's name", where: Syntax.isObjectName))
    kind = try reader.string("kind", longest: 63, allowed: "a kind, such as ClusterIssuer") {
      $0.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) }
    }
    group = try reader.string("group", allowed: "an API group, such as cert-manager.io", where: Syntax.isObjectName)
  }
}

extension ResourceType {
  static let certificate = ResourceType(
    group: "cert-manager.io", version: "v1", kind: "Certificate", plural: "certificates")
}
