import KubernetesClient

/// Servers that are older than the operator.
extension Planner {
  /// The settings that the servers are given: today's, unless `spec.image` names an image. Then its tag says whose it knows. Where
  /// it does not, as in a digest, servers that already run go on with what they were started with: they may be as old as that.
  static func settingsVersion(_ spec: ProgLogSpec, _ observation: Observation) -> SettingsVersion {
    guard let image = spec.image else { return .current }
    if let version = SettingsVersion(image: image) { return version }
    guard isRunning(image, observation),
      let configMap = observation[.configMap, Names.configMap(observation.resource.name)]
    else { return .current }
    // Before there were versions there was no annotation.
    let recorded = configMap.annotations[Names.settingsVersionAnnotation].flatMap { Int($0) } ?? 1
    return min(.current, SettingsVersion(rawValue: recorded) ?? .current)
  }

  /// Admission may have moved the image to another registry, or added its digest.
  private static func isRunning(_ image: String, _ observation: Observation) -> Bool {
    guard let running = runningImage(observation) else { return false }
    guard observation.statefulSet?.annotations[Names.admittedAnnotation] != nil,
      let wanted = image.split(separator: "/").last, let found = running.split(separator: "/").last
    else { return running == image }
    return found == wanted || found.hasPrefix("\(wanted)@")
  }

  /// The servers' image. Without a StatefulSet it is read from the pods: the StatefulSet is recreated around them when
  /// volumes grow.
  private static func runningImage(_ observation: Observation) -> String? {
    // During a rollout the StatefulSet alternates between two templates.
    let template = Fallback(in: observation)?.stored.template ?? observation.statefulSet?.spec["template"]
    let pod = template?["spec"] ?? observation.pods.first?.spec
    return pod.flatMap(\.serverImage)?.string
  }
}
