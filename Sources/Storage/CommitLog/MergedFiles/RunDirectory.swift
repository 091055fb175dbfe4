import LogFormat

/// The rows of a merged file's directory, as a node holds them in memory. All its users share one copy.
///
/// A node has a row for each partition in each merge, which can be millions. So a column keeps only each number's distance from
/// its smallest one, in as few bytes as the largest distance needs. A row then takes about 25 bytes instead of 88.
struct RunDirectory: RandomAccessCollection, Sendable {
  private enum Field: Int, CaseIterable {
    case partition, start, length, firstTime, duration, bytes, cleanedLength, tombstone, position, blockCount, checksum
  }

  private struct Column {
    var smallest: UInt64
    var mask: UInt64
    /// Within a row, in bytes.
    var place: Int
  }

  private static let wordBytes = MemoryLayout<UInt64>.size

  let totals: RunIndex.Totals
  private let columns: [Column]
  private let rowBytes: Int
  /// A spare word follows the rows, because each number is read as a whole word.
  private let packed: [UInt8]

  init(_ rows: [StoredRun]) {
    var totals = RunIndex.Totals()
    for row in rows { totals.add(row.run) }
    var columns: [Column] = []
    var rowBytes = 0
    for field in Field.allCases {
      let numbers = rows.map { Self.number(field, of: $0) }
      let smallest = numbers.min() ?? 0
      let width = Self.wordBytes - ((numbers.max() ?? 0) - smallest).leadingZeroBitCount / 8
      columns.append(Column(smallest: smallest, mask: ~(UInt64.max << (8 * width)), place: rowBytes))
      rowBytes += width
    }
    var packed = [UInt8](repeating: 0, count: rows.count * rowBytes + Self.wordBytes)
    packed.withUnsafeMutableBytes { [fields = Array(zip(Field.allCases, columns))] bytes in
      for (index, row) in rows.enumerated() {
        // In ascending order, since the unused end of a word overwrites the numbers after it.
        for (field, column) in fields {
          let distance = Self.number(field, of: row) - column.smallest
          bytes.storeBytes(of: distance.littleEndian, toByteOffset: index * rowBytes + column.place, as: UInt64.self)
        }
      }
    }
    self.totals = totals
    self.columns = columns
    self.rowBytes = rowBytes
    self.packed = packed
  }

  var startIndex: Int { 0 }
  var endIndex: Int { Int(totals.count) }

  subscript(row: Int) -> StoredRun {
    StoredRun(
      run: run(at: row), position: number(.position, at: row), blockCount: UInt32(number(.blockCount, at: row)),
      tableChecksum: UInt32(number(.checksum, at: row)))
  }

  func partition(at row: Int) -> PartitionNumber { PartitionNumber(UInt32(number(.partition, at: row))) }

  func offsets(at row: Int) -> Range<Offset> {
    let start = number(.start, at: row)
    return Offset(start)..<Offset(start + number(.length, at: row))
  }

  func run(at row: Int) -> Run {
    let offsets = offsets(at: row)
    let start = offsets.lowerBound.rawValue
    let first = number(.firstTime, at: row)
    let last = first &+ number(.duration, at: row)
    let tombstone = number(.tombstone, at: row)
    return Run(
      partition: partition(at: row), offsets: offsets,
      times: Timestamp(microseconds: Int64(bitPattern: first))...Timestamp(microseconds: Int64(bitPattern: last)),
      bytes: number(.bytes, at: row), cleanedThrough: Offset(start &+ number(.cleanedLength, at: row)),
      firstTombstone: tombstone == 0 ? nil : Offset(tombstone - 1))
  }

  private func number(_ field: Field, at row: Int) -> UInt64 {
    precondition(0 <= row && row < endIndex, "row \(row) of \(endIndex)")
    let column = columns[field.rawValue]
    let word = packed.withUnsafeBytes {
      $0.loadUnaligned(fromByteOffset: row * rowBytes + column.place, as: UInt64.self)
    }
    return column.smallest + (UInt64(littleEndian: word) & column.mask)
  }

  private static func number(_ field: Field, of row: StoredRun) -> UInt64 {
    let start = row.run.offsets.lowerBound.rawValue
    let first = row.run.times.lowerBound.microseconds
    return switch field {
    case .partition: UInt64(row.run.partition.rawValue)
    case .start: start
    case .length: row.run.offsets.upperBound.rawValue - start
    case .firstTime: UInt64(bitPattern: first)
    case .duration: UInt64(bitPattern: row.run.times.upperBound.microseconds &- first)
    case .bytes: row.run.bytes
    case .cleanedLength: row.run.cleanedThrough.rawValue &- start
    // As on the disk, the largest offset stands for none.
    case .tombstone: (row.run.firstTombstone?.rawValue ?? .max) &+ 1
    case .position: row.position
    case .blockCount: UInt64(row.blockCount)
    case .checksum: UInt64(row.tableChecksum)
    }
  }
}

extension RunDirectory: Equatable, ExpressibleByArrayLiteral {
  init(arrayLiteral rows: StoredRun...) { self.init(rows) }

  static func == (left: Self, right: Self) -> Bool { left.elementsEqual(right) }
}
