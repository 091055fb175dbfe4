import KubernetesClient
import ProgLogAPI
import ProgLogClient

extension Planner {
  func volumeSizes(_ situation: Situation) -> VolumeSizes {
    let storage = situation.spec.storage
    let claims = situation.wanted.compactMap(situation.claim).filter {
      isBound($0) && predecessor(of: $0, situation.builder.identity) == nil
    }
    let largest = claims.map(\.providedBytes).max() ?? 0
    var sizes = VolumeSizes()
    if largest > storage.sizeBytes { sizes.shrink = shrink(claims, situation) }
    sizes.largestVolume = sizes.isShrinking ? 0 : largest
    sizes.wanted = max(storage.sizeBytes, sizes.largestVolume)
    // A kept volume has missed the growth of the others, and Kubernetes binds it to no claim that asks for more.
    let returning = situation.keptVolumes.filter(\.isReserved).compactMap {
      $0.volume.spec[path: "capacity", "storage"]?.string.flatMap { Quantity($0)?.whole }
    }
    sizes.newClaim = max(storage.sizeBytes, returning.reduce(sizes.wanted, min))
    guard let limit = storage.growTo.flatMap({ Quantity($0)?.whole }), !situation.spec.isHibernated, !sizes.isShrinking
    else { return sizes }
    // This completes a step that has reached only some of the claims.
    let requests = claims.filter { !situation.isWithdrawn($0) }.map(\.requestedBytes)
    sizes.automatic = min(requests.max() ?? 0, limit)
    let voters = situation.cluster.votersThatSpeak.compactMap { situation.ordinal(of: $0.identity.name) }
    sizes.growth = VolumeGrowth(
      voters: voters.compactMap(situation.measuredVolume), quorum: situation.cluster.quorum,
      requested: max(storage.sizeBytes, sizes.automatic), limit: limit)
    if case .due(let bytes) = sizes.growth { sizes.automatic = bytes }
    return sizes
  }

  /// The VolumeAttributesClass that most volumes have, so that a new one is as fast as they are. Kubernetes binds a
  /// volume that is being taken back only to a claim that names the volume's own.
  func attributesClass(_ situation: Situation) -> String? {
    func name(_ value: JSONValue?) -> String? { value?.string.flatMap { $0.isEmpty ? nil : $0 } }
    if let returning = situation.keptVolumes.first(where: \.isReserved) {
      return name(returning.volume.spec["volumeAttributesClassName"])
    }
    // Another storage class may have another driver, which would refuse it.
    let holders = (situation.wanted.compactMap(situation.claim) + situation.keptVolumes.map(\.volume)).filter {
      !isOtherClass($0, situation.builder)
    }
    let names = holders.compactMap {
      name($0.status["currentVolumeAttributesClassName"])
        ?? ($0.spec["claimRef"]?.object == nil ? nil : name($0.spec["volumeAttributesClassName"]))
    }
    return Dictionary(grouping: names) { $0 }.max { ($0.value.count, $0.key) < ($1.value.count, $1.key) }?.key
  }

  private func shrink(_ claims: [KubernetesObject], _ situation: Situation) -> VolumeSizes.Shrink? {
    // The marks outlast the template. Release 0.4.0 marked claims with `true`.
    let marks = claims.compactMap { $0.replacementMark == "true" ? $0.requestedSize : $0.replacementMark }
    let recorded = situation.recordedSpecBytes ?? 0
    // Going back from a size that was asked for and that no volume got is a correction.
    let isCorrection = claims.allSatisfy { $0.providedBytes < recorded }
    let from = marks.compactMap { Quantity($0)?.whole }.reduce(isCorrection ? 0 : recorded, max)
    return from > situation.spec.storage.sizeBytes ? .init(from: from, verdict: shrinkVerdict(situation)) : nil
  }

  private func shrinkVerdict(_ situation: Situation) -> VolumeSizes.Shrink.Verdict {
    guard canReplace(situation) else { return .onlyCopy }
    let size = situation.spec.storage.sizeBytes
    let stored = situation.cluster.reports.values.compactMap(\.disk).map {
      $0.logBytes - min($0.logBytes, $0.evictableBytes)
    }
    if stored.contains(where: { $0 > size / 100 * VolumeSizes.Shrink.fullestPercent }) { return .tooSmall }
    // Only a leader is known to have all records. An election does not undo a shrink that has begun.
    let hasBegun = situation.claimTemplate?.originalBytes == size
    return situation.cluster.leader != nil || hasBegun || !situation.builder.inputs.hasCluster ? .accepted : .undecided
  }
}

extension Situation {
  var volumeSizes: VolumeSizes { builder.inputs.volumeSizes }

  var claimTemplate: KubernetesObject? {
    statefulSet?.spec["volumeClaimTemplates"]?.array?.first.map { KubernetesObject($0) }
  }

  /// The value that `spec.storage.size` had when the template was made.
  var recordedSpecBytes: UInt64? {
    claimTemplate.map { $0.annotations[Names.specSizeAnnotation].flatMap { Quantity($0)?.whole } ?? $0.originalBytes }
  }

  /// Whether a claim that was made now would be smaller than those of the other servers, or lack their attributes.
  var isClaimTemplateBehind: Bool {
    claimTemplate.map {
      max($0.requestedBytes, $0.originalBytes) < min(volumeSizes.largestVolume, volumeSizes.newClaim)
        || $0.askedAttributesClass != builder.inputs.attributesClass
    } ?? false
  }

  func measuredVolume(_ ordinal: Int) -> VolumeGrowth.Volume? {
    guard let disk = cluster.reports[podName(ordinal)]?.disk, let capacity = claim(ordinal)?.capacityBytes else {
      return nil
    }
    return VolumeGrowth.Volume(capacityBytes: capacity, disk: disk)
  }
}
