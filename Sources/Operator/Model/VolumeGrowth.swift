import ProgLogAPI
import ProgLogClient

/// Decides whether the volumes of a log must grow. Every member stores everything, so one size fits all.
enum VolumeGrowth: Equatable {
  case notDue
  case due(bytes: UInt64)
  case atLimit

  /// A volume as its claim and its server describe it.
  struct Volume {
    var capacityBytes: UInt64
    var disk: DiskReport

    /// Tiering evicts files before twice the required bytes are reached. If it has not, it cannot, so they count as free
    /// only towards the quarter.
    var isTight: Bool {
      disk.freeBytes + disk.evictableBytes < disk.totalBytes / 4 || disk.freeBytes / 2 < disk.requiredBytes
    }

    /// Whether the volume is a folder on a larger disk, where a larger claim gives no more space.
    var isShared: Bool { disk.totalBytes / 2 > capacityBytes }

    /// A file system keeps less than a fifth for itself, and one that has missed a step lacks at least a third.
    var hasSmallerFileSystem: Bool { disk.totalBytes < capacityBytes / 5 * 4 }
  }

  /// - Parameters:
  ///   - voters: The volumes of the voters that have answered.
  ///   - requested: The size that all claims were last asked to have, in bytes.
  init(voters: [Volume], quorum: Int, requested: UInt64, limit: UInt64) {
    let grown = voters.filter { $0.capacityBytes >= requested && !$0.hasSmallerFileSystem }
    let tight = grown.filter { $0.isTight && !$0.isShared }
    // Producers need a quorum with space, so one tight volume is enough while another voter is away.
    guard grown.count >= quorum, grown.count - tight.count < quorum, let capacity = tight.map(\.capacityBytes).max()
    else {
      self = .notDue
      return
    }
    let canGrow = tight.contains { $0.capacityBytes < limit }
    self = canGrow ? .due(bytes: min(Self.step(from: capacity), limit)) : .atLimit
  }

  /// The step is large because some clouds allow only a few changes of a disk in a day. They sell whole GiB.
  private static func step(from capacity: UInt64) -> UInt64 {
    let unit: UInt64 = capacity >= 1 << 30 ? 1 << 30 : 1 << 20
    return (capacity + capacity / 2 + unit - 1) / unit * unit
  }
}
