import LogFormat

/// Remembers in two bits for each offset what the reading of keys has found out about its record.
///
/// Copying then needs no second look at the keys, nor at a batch whose records all stay or all go. It only saves work: a
/// record that it does not cover is decided by its key.
struct RecordStates {
  enum State: UInt8 {
    /// The offset is not covered, or has no record with a key.
    case unknown
    case newestValue
    case newestTombstone
    case superseded
  }

  private static let bitsPerOffset: UInt64 = 2
  private static let offsetsPerByte = UInt64(UInt8.bitWidth) / bitsPerOffset
  private static let mask: UInt8 = 0b11
  /// This bounds the memory by the number of keys, to 6 MB for 1.5 million.
  private static let bytesPerKey = 4

  private let start: Offset
  private var bytes: [UInt8] = []

  init(from start: Offset) { self.start = start }

  subscript(offset: Offset) -> State {
    guard let (index, shift) = place(of: offset), index < bytes.count else { return .unknown }
    return State(rawValue: bytes[index] >> shift & Self.mask) ?? .unknown
  }

  /// Whether each offset of the range has this state.
  func all(in offsets: Range<Offset>, are state: State) -> Bool {
    (offsets.lowerBound.rawValue..<offsets.upperBound.rawValue).allSatisfy { self[Offset($0)] == state }
  }

  /// Does nothing if the offset lies further from the start than so many keys allow.
  mutating func set(_ state: State, at offset: Offset, keyCount: Int) {
    guard let (index, shift) = place(of: offset), index < keyCount * Self.bytesPerKey else { return }
    if index >= bytes.count { bytes += repeatElement(0, count: index + 1 - bytes.count) }
    bytes[index] = bytes[index] & ~(Self.mask << shift) | state.rawValue << shift
  }

  private func place(of offset: Offset) -> (index: Int, shift: UInt64)? {
    guard offset >= start else { return nil }
    let (index, position) = (offset.rawValue - start.rawValue).quotientAndRemainder(dividingBy: Self.offsetsPerByte)
    return (Int(index), position * Self.bitsPerOffset)
  }
}
