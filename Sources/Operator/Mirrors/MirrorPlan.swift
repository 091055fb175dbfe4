import KubernetesClient
import ProgLogClient

/// The objects to write for a ProgLogMirror, and the mirror's health. Computing it has no side effects.
struct MirrorPlan {
  /// To be applied in this order; none when all is as the spec asks.
  private(set) var writes: [DesiredObject] = []
  private(set) var health = MirrorHealth(.starting, "the copier is being started")

  /// - Parameter credentials: from ``CopierCredentials``, for keys are random.
  init(_ seen: MirrorObservation, _ log: Situation, credentials: Result<AdminCredentials?, CertificateIssuerError>) {
    do throws(MirrorHealth) {
      let (secret, deployment) = try Self.objects(seen, log, credentials)
      for (desired, found) in [(secret, seen.clientSecret), (deployment, seen.deployment)] {
        guard let desired, desired.drift(in: found) != nil else {
          continue
        }
        writes.append(desired)
      }
      let isBlockedByPause = !writes.isEmpty && (seen.resource.isPaused || log.observation.resource.isPaused)
      if !isBlockedByPause, seen.resource.spec["suspend"] == true {
        health = MirrorHealth(.suspended, "the copier is stopped while spec.suspend is true")
      } else if writes.isEmpty {
        health = MirrorHealth(seen, time: log.observation.time)
      } else if isBlockedByPause {
        throw MirrorHealth(
          .paused, "the copier is not as the spec asks: remove \(Names.pausedAnnotation) from the mirror and its log")
      }
    } catch { (writes, health) = ([], error) }
  }

  /// - Throws: why nothing is written. A copier that runs is left as it is.
  private static func objects(
    _ seen: MirrorObservation, _ log: Situation, _ credentials: Result<AdminCredentials?, CertificateIssuerError>
  ) throws(MirrorHealth) -> (secret: DesiredObject?, deployment: DesiredObject) {
    let spec: MirrorSpec
    do { spec = try MirrorSpec(of: seen.resource) } catch { throw MirrorHealth(.invalidSpec, "\(error)") }
    if log.cluster.leader == nil, seen.deployment == nil {
      throw MirrorHealth(.logUnavailable, "the log \(log.leaderAbsence)")
    }
    if let name = spec.secret, !SecretContents(seen.sourceSecret).has(CopierObjects.propertiesKey) {
      throw MirrorHealth(.secretMissing, "create Secret \(name) with the key \(CopierObjects.propertiesKey)")
    }
    for (kind, found) in [("Secret", seen.clientSecret), ("Deployment", seen.deployment)] {
      guard let found, found.controllerUID != seen.resource.uid else { continue }
      throw MirrorHealth(
        .notOwned, "\(kind) \(found.name) is not controlled by this ProgLogMirror; delete it, or choose another name")
    }
    let objects = CopierObjects(resource: seen.resource, spec: spec, log: log.builder)
    switch credentials {
    case .failure(let error): throw MirrorHealth(.logUnavailable, "\(error)")
    case .success(let credentials):
      return (credentials.map(objects.secret), objects.deployment(source: seen.sourceSecret, credentials: credentials))
    }
  }
}
