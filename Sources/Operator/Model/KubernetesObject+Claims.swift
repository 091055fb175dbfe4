import KubernetesClient

/// The fields of a claim, or of a StatefulSet's template for claims.
extension KubernetesObject {
  var requestedSize: String? { spec[path: "resources", "requests", "storage"]?.string }
  var requestedBytes: UInt64 { requestedSize.flatMap { Quantity($0)?.whole } ?? 0 }

  /// A provider may give more than was requested.
  var capacityBytes: UInt64? { status[path: "capacity", "storage"]?.string.flatMap { Quantity($0)?.whole } }

  /// Whether the provider has yet to give the requested size. A file system grows only after its disk has.
  var awaitsProvider: Bool {
    capacityBytes.map { $0 < requestedBytes } == true && condition("FileSystemResizePending")?["status"] != "True"
  }

  /// The part of the request that the provider is known to have given.
  var providedBytes: UInt64 { awaitsProvider ? capacityBytes ?? 0 : requestedBytes }

  /// Whether the provider has said that it will never give the requested size. Kubernetes retries other failures.
  var isSizeInfeasible: Bool { awaitsProvider && hasTerminalResizeError }

  var hasTerminalResizeError: Bool {
    let state = status[path: "allocatedResourceStatuses", "storage"]?.string ?? ""
    return ["Failed", "Infeasible"].contains(where: state.hasSuffix)
  }

  var movedPod: String? { metadata[path: "annotations", Names.movedAnnotation]?.string }

  /// The VolumeAttributesClass that the operator asked for, whatever admission has made of it.
  var askedAttributesClass: String? { metadata[path: "annotations", Names.originalAttributesAnnotation]?.string }

  var replacementMark: String? { metadata[path: "annotations", Names.replacedAnnotation]?.string }

  /// Whether this claim's server is to get a new claim.
  var isToBeReplaced: Bool { replacementMark != nil }
}
