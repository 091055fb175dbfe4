/// The sizes that a log's volumes are to have, in bytes. The claims and their template are the only memory.
struct VolumeSizes: Equatable {
  /// The largest size that the provider has given to a server, or 0 while the volumes shrink.
  var largestVolume: UInt64 = 0
  /// The larger of that and `spec.storage.size`.
  var wanted: UInt64 = 0
  /// The request of a new claim. It is less than `wanted` only while a smaller volume is being taken back.
  var newClaim: UInt64 = 0
  /// The size to which `spec.storage.growTo` raises existing claims now.
  var automatic: UInt64 = 0
  var growth = VolumeGrowth.notDue
  var shrink: Shrink?

  var isShrinking: Bool { shrink?.verdict == .accepted }

  /// A request for smaller volumes. Only a spec that was lowered makes one, because volumes may outgrow the spec.
  struct Shrink: Equatable {
    enum Verdict { case accepted, undecided, tooSmall, onlyCopy }

    /// The share of a smaller volume that the records may fill. The rest is for merges and new records.
    static let fullestPercent: UInt64 = 60

    /// The earlier value of `spec.storage.size`.
    var from: UInt64
    var verdict: Verdict
  }
}
