import KubernetesClient

/// Changes that admission makes to our objects, as when GKE Autopilot raises a CPU request or a policy rewrites images.
///
/// Applying again cannot undo them. So the operator accepts what the API server answers to its own write, and records a
/// fingerprint of that on the object. Any later edit has another fingerprint, and is undone as usual.
extension DesiredObject {
  /// The operator finds its objects and tracks their state by labels and annotations with these prefixes.
  private static let reservedPrefixes = ["proglog.io/", "app.kubernetes.io/"]

  /// Policies commonly set these fields of a Certificate, and any value works.
  private var adjustableFields: [String] {
    type == .certificate ? ["duration", "renewBefore", "privateKey"] : []
  }

  /// Returns where an object differs from this one, apart from the changes that were accepted.
  func drift(in observed: KubernetesObject?) -> Difference? {
    guard let difference = Difference(desired: compared, observed: observed?.content) else { return nil }
    guard let observed, observed.annotations[Names.admittedAnnotation] == admissionFingerprint(of: observed) else {
      return difference
    }
    return Difference(desired: essentials, observed: observed.content)
  }

  /// Returns the merge patch that accepts admission's changes, or nil if there are no new ones or they go too far.
  /// - Parameter stored: The API server's answer to an apply of this object.
  func acceptance(of stored: KubernetesObject) -> JSONValue? {
    guard drift(in: stored) != nil, Difference(desired: essentials, observed: stored.content) == nil else { return nil }
    return ["metadata": ["annotations": [Names.admittedAnnotation: .string(admissionFingerprint(of: stored))]]]
  }

  /// Claim templates cannot be edited. They record what was asked for, and the plan for storage goes by that.
  private var compared: JSONValue {
    var content = object.content
    if type == .statefulSet { content["spec"]?["volumeClaimTemplates"] = .none }
    return content
  }

  /// The fields that plans rely on: all except the pods' spec, the adjustable ones, and other people's labels and annotations.
  private var essentials: JSONValue {
    var content = compared
    content["metadata"] = Self.reservedPart(of: object.metadata)
    if let metadata = object.spec[path: "template", "metadata"] {
      content["spec"]?["template"] = ["metadata": Self.reservedPart(of: metadata)]
    }
    for field in adjustableFields { content["spec"]?[field] = .none }
    return content
  }

  private static func isReserved(_ key: String) -> Bool { reservedPrefixes.contains(where: key.hasPrefix) }

  private static func reservedPart(of metadata: JSONValue) -> JSONValue {
    var metadata = metadata
    for field in ["labels", "annotations"] {
      guard let entries = metadata[field]?.object else { continue }
      metadata[field] = .object(entries.filter { isReserved($0.key) })
    }
    return metadata
  }

  /// Covers both the wanted and the stored values of all that `essentials` leaves out.
  private func admissionFingerprint(of stored: KubernetesObject) -> String {
    let parts = [object, stored].flatMap { side -> [JSONValue] in
      let maps = ["labels", "annotations"].map { field in
        JSONValue.object(
          (side.metadata[field]?.object ?? [:]).filter {
            !Self.isReserved($0.key) && object.metadata[field]?[$0.key] != .none
          })
      }
      return maps + (["template"] + adjustableFields).map { side.spec[$0] ?? .null }
    }
    return Fingerprint(.array(parts)).text
  }
}

/// Admission may change a claim or its template, and would do the same to every replacement.
extension KubernetesObject {
  /// The size that the operator first asked for.
  var originalBytes: UInt64 {
    metadata[path: "annotations", Names.originalSizeAnnotation]?.string.flatMap { Quantity($0)?.whole }
      ?? requestedBytes
  }

  /// Whether a request for this size gives such a claim.
  func stands(forBytes bytes: UInt64) -> Bool { requestedBytes == bytes || originalBytes == bytes }

  /// Whether a request for this storage class gives such a claim.
  func stands(forClass name: String) -> Bool {
    spec["storageClassName"]?.string == name
      || metadata[path: "annotations", Names.originalClassAnnotation]?.string == name
  }
}

extension Names {
  /// The claim template has these, and passes them on to its claims.
  static let originalSizeAnnotation = "proglog.io/original-size"
  static let originalClassAnnotation = "proglog.io/original-class"
  static let originalAttributesAnnotation = "proglog.io/original-attributes-class"
}
