import LogFormat
package import NIOCore
package import ReplicatedState

/// The stored files whose objects a member has found faulty. It keeps them on its disk until they are repaired, and the leader asks
/// for them.
package struct ObjectFindings: Equatable, Sendable {
  package static let fileName = "faulty-objects"
  /// A small file, and one answer to another member, hold this much. Findings that do not fit are made again after a restart.
  package static let maximumBytes = 512 << 10

  /// "PLF" and the format version.
  private static let magic: UInt32 = 0x01_46_4C_50
  private static let headerBytes = 8

  package var faults: [MergedFile: ObjectFault] = [:]

  package init() {}

  /// `docs/internals/formats.md` has the layout.
  package var encoded: ByteBuffer {
    var body = ByteBuffer()
    for file in faults.keys.inMergeOrder {
      guard let fault = faults[file] else { continue }
      let (kind, why): (UInt8, String) =
        switch fault.kind {
        case .missing: (1, "")
        case .damaged(let why): (2, why)
        case .refused(let why): (3, why)
        }
      var row = ByteBuffer()
      row.writeFiles([file])
      row.writeMultipleIntegers(kind, fault.position ?? .max, endianness: .little)
      for text in [fault.key, why] { row.writeNullTerminatedString(text.filter { $0 != "\0" }) }
      guard Self.headerBytes + body.readableBytes + row.readableBytes <= Self.maximumBytes else { break }
      body.writeImmutableBuffer(row)
    }
    var buffer = ByteBuffer()
    buffer.writeMultipleIntegers(Self.magic, CRC32C.checksum(of: body), endianness: .little)
    buffer.writeImmutableBuffer(body)
    return buffer
  }

  /// nil if the bytes are damaged, or of a later release.
  package init?(decoding source: ByteBuffer) {
    var buffer = source
    guard let (magic, checksum) = buffer.readMultipleIntegers(endianness: .little, as: (UInt32, UInt32).self),
      magic == Self.magic, checksum == CRC32C.checksum(of: buffer)
    else { return nil }
    while buffer.readableBytes > 0 {
      guard let file = (try? buffer.readFiles())?.first,
        let (number, position) = buffer.readMultipleIntegers(endianness: .little, as: (UInt8, UInt64).self),
        let key = buffer.readNullTerminatedString(), let why = buffer.readNullTerminatedString()
      else { return nil }
      let kinds: [UInt8: ObjectFault.Kind] = [1: .missing, 2: .damaged(why), 3: .refused(why)]
      guard let kind = kinds[number] else { return nil }
      faults[file] = ObjectFault(key: key, kind: kind, position: position == .max ? nil : position)
    }
  }
}
