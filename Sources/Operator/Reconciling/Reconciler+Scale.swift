import KubernetesClient
import Logging

extension Reconciler {
  /// Takes the claim of `kubectl scale` on `spec.replicas` out of a ProgLog that the chart has made, and returns it as it is then.
  ///
  /// Helm 4 applies on the server and does not force, so the claim would make every upgrade or rollback to another number a conflict. The
  /// chart needs no such protection: it keeps the number that it finds until its own value changes. The number itself is not touched.
  func releaseScale(of resource: KubernetesObject, logger: Logger) async -> KubernetesObject {
    guard resource.annotations[Names.chartReplicasAnnotation] != nil, !resource.isPaused,
      let managers = resource.metadata["managedFields"]?.array
    else { return resource }
    let others = managers.filter { $0["subresource"]?.string != "scale" }
    // The API server takes an empty list for no change.
    guard others.count < managers.count, !others.isEmpty else { return resource }
    let patch: JSONValue = [
      "metadata": ["resourceVersion": .string(resource.resourceVersion), "managedFields": .array(others)]
    ]
    do {
      let stored = try await observer.api.mergePatch(.progLog, resource.key, patch)
      observer.view.expectations.wrote(stored, as: .progLog)
      return stored
    } catch {
      // The log is served all the same, and the next pass tries again. Roles of earlier releases forbid it in every pass.
      logger.debug("cannot release the claim of kubectl scale on spec.replicas", metadata: ["error": "\(error)"])
      return resource
    }
  }
}
