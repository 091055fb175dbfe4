package import LogFormat
package import NIOCore
package import ReplicatedState

/// The traces of a cluster's members in a directory whose log is about to be cut. Their meaning is the consensus' business.
package struct MemberEvidence: Sendable {
  package struct Sighting: Sendable {
    package let configuration: DerivedState.Configuration
    /// false: the entry fails its checksum, so any of its bytes may be wrong.
    package let isSound: Bool
  }

  package let incarnation: LogIncarnation
  package let vote: ByteBuffer
  /// The configuration that would count after the cut.
  package let kept: DerivedState.Configuration?
  /// The configurations from the cut on, the oldest first. Several files may have the same one.
  package let later: [Sighting]

  /// - Parameters:
  ///   - log: the log as it would be after the cut.
  ///   - last: the last segment that would stay.
  init(of inspector: LogInspector, cutTo log: CommittedState, in last: LogIndex) throws(LogError) {
    let directory = inspector.directory
    incarnation = inspector.metadata.incarnation
    vote = try VoteFile(in: directory, incarnation: incarnation, .reading).content
    kept = log.state.configuration
    var found: [Sighting] = []
    for base in inspector.bases where base >= last {
      let limit = inspector.pendingCut.flatMap { $0.base == base ? $0.position : nil }
      found += try Self.search(directory.open(Store.name(base), .reading), to: limit)
    }
    // A node that was started with the damage has already moved its last entries into a copy.
    for name in try directory.names() where name == DamagedTail.copyName || name.hasSuffix(HeadCopy.suffix) {
      do throws(LogError) { found += try Self.search(directory.open(name, .reading), to: nil) } catch {
        // An unreadable copy shows nothing, and must not stop the repair for good.
        guard error.damagedFile != nil else { throw error }
      }
    }
    later = found.filter { $0.configuration.index >= log.end.nextIndex }
      .sorted { $0.configuration.index < $1.configuration.index }
  }

  /// Finds the configurations in a store's checkpoint and entries, however much of it is damaged.
  private static func search(_ file: any File, to limit: FilePosition?) throws(LogError) -> [Sighting] {
    var found: [Sighting] = []
    var position: UInt64 = 0
    if let (header, checkpoint) = try HeadCopy.head(of: file) {
      position = header.firstPosition.rawValue
      let state = DerivedState(
        decoding: checkpoint, maximumAppendTime: header.maximumAppendTime, omitsLargeTables: header.omitsLargeTables)
      if let configuration = state?.configuration {
        found.append(Sighting(configuration: configuration, isSound: true))
      }
    }
    let end = min(try file.size(), limit?.rawValue ?? .max)
    var window = ByteBuffer()
    while position < end {
      if window.readableBytes < BatchLayout.payload {
        window = try file.read(at: position, count: min(StoreCursor.scanWindow, Int(end - position)))
        guard window.readableBytes >= BatchLayout.payload else { break }
      }
      let step: Int
      if let length = try? RecordBatch.encodedLength(in: window) {
        // Skipping the whole batch keeps the contents of a record from being taken for an entry.
        step = length
        if let index = RecordBatch.indexOfConfiguration(in: window) {
          let bytes = try file.read(at: position, count: min(length, Int(end - position)))
          found.append(Sighting(of: bytes, at: index))
        }
      } else {
        let view = window.readableBytesView
        step = (view[(view.startIndex + 1)...].firstIndex(of: Self.firstOfMagic) ?? view.endIndex) - view.startIndex
      }
      position += UInt64(step)
      window.moveReaderIndex(forwardBy: min(step, window.readableBytes))
    }
    return found
  }

  /// Every batch begins with this byte.
  private static let firstOfMagic = UInt8(ascii: "P")
}

extension MemberEvidence.Sighting {
  fileprivate init(of entry: ByteBuffer, at index: LogIndex) {
    var source = entry
    isSound = (try? RecordBatch(decoding: &source)) != nil
    let payload = ByteBuffer(bytes: entry.readableBytesView.dropFirst(BatchLayout.payload))
    configuration = DerivedState.Configuration(index: index, payload: payload)
  }
}
