import KubernetesClient

/// The topics that a ProgLogMirror may still bring. Its spec is read and its pattern compiled once, and only if a topic is asked about.
final class MirrorSelection {
  let mirror: KubernetesObject
  private lazy var spec = try? MirrorSpec(of: mirror)
  private lazy var pattern: Regex<AnyRegexOutput>? = spec.flatMap { try? Regex($0.topics) }

  init(_ mirror: KubernetesObject) { self.mirror = mirror }

  /// Whether the copier would copy a topic of the source to this name, and has not shown yet that the source lacks it.
  func mayYetCreate(_ topic: String) -> Bool {
    guard MirrorHealth.mayYetCreateTopics(mirror), let renames = spec?.renames else { return false }
    return renames.values.contains(topic) || renames[topic] == nil && (try? pattern?.wholeMatch(in: topic)) != nil
  }
}
