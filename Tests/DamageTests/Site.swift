import CommitLog
import LogFormat
import MergeSimulator
import NIOCore
import ReplicatedState
import SimulatorCore

@testable import NodeSimulation

/// A stopped cluster, and what it has acknowledged. It is a value, so every step of a cell can begin from a copy.
struct Site: Sendable {
  struct Place: Hashable, Comparable, Sendable, CustomStringConvertible {
    let partition: PartitionNumber
    let offset: Offset

    static func < (one: Place, other: Place) -> Bool {
      (one.partition.rawValue, one.offset) < (other.partition.rawValue, other.offset)
    }

    var description: String { "\(partition == .log ? "log" : "topic")@\(offset)" }
  }

  var directories: [DataDirectory]
  /// The first nodes vote, and the others read.
  var voters: Int
  /// Whether the tables count as large, so that they are in files of their own.
  var hasStateFiles = false
  /// nil: the cluster has no archive. A run works on a copy.
  var store: SimulatedStore?
  /// The values of the records that must stay, the oldest first. A place has several if its offset was used again.
  var acknowledged: [Place: [String]] = [:]
  /// The time for which the cluster has run.
  var age = TimeAmount.zero
  /// Each run has a seed of its own, so that a new directory gets a new identity.
  var runs: UInt64 = 0

  var recordCount: Int { acknowledged.values.reduce(0) { $0 + $1.count } }
}

/// The data directory of a stopped node.
struct DataDirectory: Sendable {
  private(set) var image = DiskImage()

  init() {}
  init(_ image: DiskImage) { self.image = image }

  var disk: SimulatedDisk { SimulatedDisk(seed: 0, image: image) }

  /// The contents of all files, by their paths below the directory.
  var files: [String: [UInt8]] {
    let disk = disk
    var files: [String: [UInt8]] = [:]
    var pending = (try? disk.names(inDirectory: Node.directory)) ?? []
    while let name = pending.popLast() {
      files[name] = disk.content(of: Self.path(of: name))
      pending += ((try? disk.names(inDirectory: Self.path(of: name))) ?? []).map { "\(name)/\($0)" }
    }
    return files
  }

  /// A record's value, and the bytes before it, among which is the header of its batch.
  struct StoredRecord: Hashable {
    /// The first value of a batch of the topic log begins here. A topic's batch has a shorter header.
    static let headerBytes = 91

    let header: ArraySlice<UInt8>
    let value: String
  }

  /// The records in all files, found without the product's decoders.
  var storedRecords: Set<StoredRecord> {
    var records: Set<StoredRecord> = []
    for bytes in files.values {
      var start = 0
      for position in bytes.indices {
        if bytes[position] == UInt8(ascii: "<") { start = position }
        guard bytes[position] == UInt8(ascii: ">") else { continue }
        let value = String(decoding: bytes[start...position], as: UTF8.self)
        records.insert(StoredRecord(header: bytes[..<start].suffix(StoredRecord.headerBytes), value: value))
      }
    }
    return records
  }

  static func path(of name: String) -> String { "\(Node.directory)/\(name)" }

  mutating func change<Value>(_ body: (SimulatedDisk) throws -> Value) rethrows -> Value {
    let disk = disk
    defer { image = disk.image }
    return try body(disk)
  }

  /// - Parameter content: nil removes the file.
  mutating func set(_ name: String, to content: [UInt8]?) throws {
    try change { disk in
      if let content {
        let file = try disk.open(Self.path(of: name), .created)
        try file.write([ByteBuffer(bytes: content)], at: 0)
        try file.sync()
      } else {
        try disk.remove(Self.path(of: name))
      }
      try disk.syncDirectory(Node.directory)
    }
  }

  /// Returns the names of the files that differ. The lock is left out, because it must be taken before anything is checked.
  func changes(since earlier: DataDirectory) -> [String] {
    let before = earlier.files
    let after = files
    return Set(before.keys).union(after.keys).filter { $0 != "lock" && before[$0] != after[$0] }.sorted()
  }
}
