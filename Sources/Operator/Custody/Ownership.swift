import KubernetesClient

extension KubernetesObject {
  var asksForAdoption: Bool { annotations[Names.adoptAnnotation]?.lowercased() == "true" }
}

extension Names {
  /// On a ProgLog or a ProgLogUser, `true`: it takes over the objects that were made for an earlier one of its name.
  static let adoptAnnotation = "proglog.io/adopt"
}
