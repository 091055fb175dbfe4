import CommitLog
import LogFormat
import ReplicaInterface
import ReplicatedState
import SimulatorCore

/// A topic fills the disks beside one that keeps much more. Deleting it must let producers go on, though it frees less than a merge is
/// usually worth.
struct RunawayDrill {
  private static let recordBytes = 1800
  private static let keptSegments = 24
  /// The runaway topic can write this share of what the disks have before producers are refused.
  private static let runawayShare = 10

  let technician: Technician

  private var cluster: Cluster { technician.cluster }
  private var segmentBytes: Int { cluster.settings.log.maximumStoreBytes }

  func run() async throws {
    let kept = try await technician.createTopic("kept")
    let runaway = try await technician.createTopic("flood")
    try await technician.produce(
      records: Self.keptSegments * segmentBytes / Self.recordBytes, bytes: Self.recordBytes, to: kept.partition)
    try await technician.wait { Agreement(cluster: cluster).unfinished }
    // A small disk keeps a quarter free.
    for node in cluster.nodes {
      node.disk.capacityBytes = (node.disk.usedBytes + node.disk.usedBytes / Self.runawayShare) * 4 / 3
    }
    cluster.recorder.note("a topic begins to fill the disks")
    try await fill(runaway.partition)
    cluster.recorder.cover("a topic fills the disks")
    if cluster.scheduler.chance(percent: 30), let leader = cluster.leader { cluster.end(leader, .powerLoss) }
    try await technician.change(.delete(id: runaway.id), "deleting a topic on full disks")
    try await technician.wait { isShort ? "deleting the topic that has filled the disks frees no space" : nil }
    try await technician.produce(records: 1, bytes: 1, to: kept.partition)
    for node in cluster.nodes { node.disk.capacityBytes = nil }
  }

  private func fill(_ partition: PartitionNumber) async throws {
    while true {
      let error = try await technician.produce(bytes: Self.recordBytes, to: partition)
      if case .refused(.noSpace) = error, isShort { return }
      // The leader looks at the disks ten times a second, which a real producer cannot outrun by a segment either.
      try await technician.sleep(for: .milliseconds(100) * Self.recordBytes / segmentBytes)
    }
  }

  /// No quorum has the space that producers require.
  private var isShort: Bool {
    let short = cluster.nodes.map(\.disk.volume).count {
      DiskSpace(freeBytes: $0.free, totalBytes: $0.all, segmentBytes: UInt64(segmentBytes)).pressure == .short
    }
    return short > cluster.nodes.count / 2
  }
}
