import LogFormat
import NIOCore
import ReplicatedState

/// Walks through a store, batch by batch, reading it in windows. What it hands out shares the window's bytes.
struct StoreCursor {
  enum Step {
    case batch(RecordBatch, at: FilePosition)
    case end
    /// The bytes here are no batch that belongs here. The cursor stays where it is.
    case invalid(String)
  }

  /// A window for finding a place: a little more than the store between two index entries.
  static let searchWindow = 8 << 10
  /// A window for going through a whole store.
  static let scanWindow = 1 << 20

  private let file: any File
  private let seed: UInt32
  private let limit: UInt64
  var windowBytes: Int
  private var window = ByteBuffer()
  private var windowStart: UInt64 = 0

  /// Next bytes to look at.
  private(set) var position: FilePosition
  /// The log end that the next batch must continue from. nil in the beginning: the first batch is taken as it comes.
  private(set) var expected: LogEnd?
  /// Position after the last mark seen.
  private(set) var markedEnd: FilePosition?

  init(_ store: Store, from position: FilePosition, to limit: FilePosition, expecting: LogEnd?, windowBytes: Int) {
    file = store.file
    seed = store.header.incarnation.checksumSeed
    self.limit = limit.rawValue
    self.windowBytes = windowBytes
    self.position = position
    expected = expecting
  }

  mutating func next() throws(LogError) -> Step {
    while position.rawValue < limit {
      let head = try read(BatchLayout.headerBytes)
      if SyncMark(head, at: position, seed: seed) != nil {
        position = position.advanced(by: SyncMark.bytes)
        markedEnd = position
        continue
      }
      let length: Int
      do throws(BatchError) { length = try RecordBatch.encodedLength(in: head) } catch {
        return .invalid(error.description)
      }
      var bytes = try read(length)
      do throws(BatchError) { return accept(try RecordBatch(decoding: &bytes)) } catch {
        return .invalid(error.description)
      }
    }
    return .end
  }

  /// Up to `count` bytes from the cursor's position; fewer only when the limit comes first.
  private mutating func read(_ count: Int) throws(LogError) -> ByteBuffer {
    let available = Int(limit - position.rawValue)
    let wanted = min(count, available)
    let held = Int(windowStart) + window.readableBytes - Int(position.rawValue)
    if position.rawValue < windowStart || held < wanted {
      window = try file.read(at: position.rawValue, count: min(max(wanted, windowBytes), available))
      windowStart = position.rawValue
    }
    let start = window.readerIndex + Int(position.rawValue - windowStart)
    return window.getSlice(at: start, length: min(wanted, window.writerIndex - start)) ?? ByteBuffer()
  }

  private mutating func accept(_ batch: RecordBatch) -> Step {
    if let expected, !expected.isContinued(by: batch) {
      return .invalid(
        LogError.notContiguous(
          expected: expected, index: batch.index, baseOffset: batch.baseOffset, term: batch.term
        ).description)
    }
    let start = position
    expected = (expected ?? LogEnd(nextIndex: batch.index, nextOffset: batch.baseOffset, lastTerm: batch.term))
      .after(batch)
    position = position.advanced(by: batch.byteCount)
    return .batch(batch, at: start)
  }
}

/// Goes through the batches of a segment from its checkpoint on, and keeps everything that follows from them.
struct Replay {
  private var cursor: StoreCursor
  private(set) var derived: DerivedState
  private(set) var indexBuilder: IndexBuilder
  private(set) var entries: [IndexEntry] = []
  private(set) var locations = BatchLocations()
  /// After the last batch.
  private(set) var end: LogEnd
  private(set) var position: FilePosition

  /// Where the cursor stands: after the last batch, and after a mark behind it once ``next()`` has looked there.
  var scanned: FilePosition { cursor.position }
  var markedEnd: FilePosition? { cursor.markedEnd }

  init(of store: Store, to limit: FilePosition) throws(LogError) {
    self.init(of: store, from: try store.checkpoint(), to: limit)
  }

  /// - Parameter state: as of the segment's start.
  init(of store: Store, from state: DerivedState, to limit: FilePosition) {
    derived = state
    cursor = store.scan(to: limit)
    indexBuilder = IndexBuilder(base: store.header.base)
    end = store.header.base
    position = store.firstPosition
  }

  /// The state behind all batches before `limit`, which must be sound.
  static func state(of store: Store, at limit: FilePosition) throws(LogError) -> DerivedState {
    try state(of: store, from: try store.checkpoint(), at: limit)
  }

  static func state(of store: Store, from start: DerivedState, at limit: FilePosition) throws(LogError) -> DerivedState
  {
    var replay = Replay(of: store, from: start, to: limit)
    while true {
      switch try replay.next() {
      case .batch: continue
      case .end: return replay.derived
      case .invalid(let what): throw store.damaged(at: replay.scanned, what)
      }
    }
  }

  mutating func next() throws(LogError) -> StoreCursor.Step {
    let step = try cursor.next()
    if case .batch(let batch, let start) = step {
      derived.apply(batch)
      if let entry = indexBuilder.entry(for: batch, at: start) { entries.append(entry) }
      locations.add(batch, at: start)
      end = end.after(batch)
      position = cursor.position
    }
    return step
  }
}
