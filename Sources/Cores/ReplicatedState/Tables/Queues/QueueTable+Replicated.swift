package import LogFormat
package import NIOCore

/// docs/internals/formats.md has the layout.
extension QueueTable: ReplicatedTable {
  package static let feature = Feature.queues
  package static let entryKind = BatchKind.queueChanges
  package static let sectionTag: UInt32 = 10
  /// A lock with the hash of its key takes half as much again as it is charged, and the ``KeptOffsets`` are not charged.
  /// A new leader may also admit a little more than the limit before it has counted all queues.
  package static let maximumEncodedBytes = StateLimits.largest.groupBytes / 8 * 13
  package static var largeBytes: (@Sendable (Self) -> Int)? { { $0.byteCount } }
  package static let movesOffsets = false
  package static var storage: WritableKeyPath<DerivedState, Self> { \.queues }
  package static func stored(in state: DerivedState) -> Self { state.queues }

  package mutating func apply(_ change: QueueChanges, of entry: RecordBatch, to topics: inout TopicTable) {
    for change in change.changes { apply(change, at: entry.appendTime, topics: topics) }
  }

  package func encode(into buffer: inout ByteBuffer) {
    buffer.writeList(groups.sorted { $0.key < $1.key }) { buffer, element in
      let (name, group) = element
      buffer.writeText(name.text)
      buffer.writeInteger(UInt8(group.isQueue ? 1 : 0))
      buffer.writeText(group.user)
      buffer.writeSettings(group.settings)
      buffer.writeByPartition(group.partitions) { $1.encode(into: &$0) }
    }
  }

  package init(from buffer: inout ByteBuffer, of topics: TopicTable) throws(TopicFormatError) {
    self.init()
    var last: ExactText?
    for _ in try buffer.readCount() {
      let start = buffer.readerIndex
      let name = ExactText(try buffer.readText())
      guard last.map({ $0 < name }) ?? true else { throw .invalid("the queues are not in order") }
      let group = Group(
        isQueue: try buffer.readBool(), user: try buffer.readText(), settings: try buffer.readSettings(),
        partitions: try buffer.readByPartition(QueueProgress.init(from:)))
      guard group.isQueue || group.partitions.isEmpty else { throw .invalid("a group that is no queue has partitions") }
      groups[name] = group
      byteCount += buffer.readerIndex - start
      for progress in group.partitions.values { keptGapCount += progress.kept?.gapCount ?? 0 }
      last = name
    }
  }
}

extension QueueTable.Group {
  /// The encoded size without the partitions.
  func headerBytes(_ name: ExactText) -> Int {
    settings.reduce(2 + name.byteCount + 1 + 2 + user.utf8.count + 4 + 4) {
      $0 + 4 + $1.key.utf8.count + $1.value.utf8.count
    }
  }
}

extension UnfinishedRange.State {
  var lockBytes: Int { holder == nil ? 0 : keyHash == 0 ? 8 : 2 * 8 }
}

extension QueueProgress {
  private static let (headerBytes, rangeBytes) = (4 + 5 * 8 + 1 + 4, 2 * 8 + 7 + 8)
  private static let copiedFlag: UInt8 = 1
  private static let keptFlag: UInt8 = 2

  var byteCount: Int {
    let keptBytes = kept.map { 2 * 4 + ($0.skipped.ranges.count + $0.lettered.ranges.count) * 2 * 8 } ?? 0
    return Self.headerBytes + unfinished.rangeCount * Self.rangeBytes
      + unfinished.lockBytes + keptBytes
  }

  fileprivate func encode(into buffer: inout ByteBuffer) {
    let flags: UInt8 = (isCopied ? Self.copiedFlag : 0) | (kept == nil ? 0 : Self.keptFlag)
    buffer.writeMultipleIntegers(
      next.rawValue, totals.accepted, totals.deadLetters, totals.dropped, totals.expired, flags,
      UInt32(unfinished.rangeCount), endianness: .little)
    for range in unfinished {
      buffer.writeRange(range.offsets)
      buffer.writeState(range.state)
      buffer.writeInteger(range.state.backoffStart.microseconds, endianness: .little)
    }
    if let kept { buffer.writeKept(kept) }
  }

  fileprivate init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    self.init(start: try buffer.readQueueOffset())
    (totals.accepted, totals.deadLetters) = (try buffer.readNumber(), try buffer.readNumber())
    (totals.dropped, totals.expired) = (try buffer.readNumber(), try buffer.readNumber())
    let flags: UInt8 = try buffer.readNumber()
    guard flags <= Self.copiedFlag | Self.keptFlag else { throw .invalid("the flags of a queue are \(flags)") }
    isCopied = flags & Self.copiedFlag != 0
    var end = Offset(0)
    for index in try buffer.readCount() {
      var range = UnfinishedRange(try buffer.readRange(), try buffer.readState())
      range.state.backoffStart = Timestamp(microseconds: try buffer.readNumber())
      guard range.offsets.lowerBound >= end, range.offsets.upperBound <= next else {
        throw .invalid("the unfinished records of a queue are not in order")
      }
      unfinished.insert(range)
      guard unfinished.rangeCount > index else { throw .invalid("two ranges of a queue are not joined") }
      end = range.offsets.upperBound
    }
    if flags & Self.keptFlag != 0 { kept = try buffer.readKept() }
  }
}

extension QueueChanges: TableChange {
  package typealias Table = QueueTable

  private enum Code: UInt8 {
    case declare = 1
    case configure, delete, forget, start, advance, track, mark
  }

  /// The most bytes that a step takes, and that an `advance` takes beside its steps.
  package static let (stepBytes, advanceBytes) = (2 * 8 + 1 + 7 + 2 * 8, 2 + QueueTable.maximumNameBytes + 1 + 4 + 4)

  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeList(changes) { buffer, change in
      buffer.writeText(change.group)
      switch change.operation {
      case .declare(let user):
        buffer.writeInteger(Code.declare.rawValue)
        buffer.writeText(user)
      case .configure(let user, let settings):
        buffer.writeInteger(Code.configure.rawValue)
        buffer.writeText(user)
        buffer.writeSettings(settings)
      case .delete: buffer.writeInteger(Code.delete.rawValue)
      case .forget(let partitions):
        buffer.writeInteger(Code.forget.rawValue)
        buffer.writeList(partitions) { $0.writeInteger($1.rawValue, endianness: .little) }
      case .start(let starts, let isCopied):
        buffer.writeInteger(Code.start.rawValue)
        buffer.writeByPartition(starts) { $0.writeInteger($1.rawValue, endianness: .little) }
        buffer.writeInteger(UInt8(isCopied ? 1 : 0))
      case .advance(let partition, let steps):
        buffer.writeMultipleIntegers(Code.advance.rawValue, partition.rawValue, endianness: .little)
        buffer.writeList(steps) { $0.writeStep($1) }
      case .track(let tracked):
        buffer.writeInteger(Code.track.rawValue)
        buffer.writeByPartition(tracked) { $0.writeKept($1) }
      case .mark(let partition, let mark, let offsets):
        buffer.writeMultipleIntegers(Code.mark.rawValue, partition.rawValue, mark.rawValue, endianness: .little)
        buffer.writeOffsetSet(offsets)
      }
    }
    return buffer
  }

  package init(decoding payload: ByteBuffer) throws(TopicFormatError) {
    var buffer = payload
    self.init([])
    for _ in try buffer.readCount() {
      changes.append(QueueChange(try buffer.readText(), try Self.operation(from: &buffer)))
    }
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }

  private static func operation(from buffer: inout ByteBuffer) throws(TopicFormatError) -> QueueChange.Operation {
    let code: UInt8 = try buffer.readNumber()
    switch Code(rawValue: code) {
    case nil: throw .unknownChange(kind: code)
    case .declare: return .declare(user: try buffer.readText())
    case .configure: return .configure(user: try buffer.readText(), settings: try buffer.readSettings())
    case .delete: return .delete
    case .forget:
      var partitions: [PartitionNumber] = []
      for _ in try buffer.readCount() { partitions.append(PartitionNumber(try buffer.readNumber())) }
      return .forget(partitions)
    case .start:
      let starts = try buffer.readByPartition { (buffer) throws(TopicFormatError) in try buffer.readQueueOffset() }
      return .start(starts, isCopied: try buffer.readBool())
    case .advance:
      let partition = PartitionNumber(try buffer.readNumber())
      var steps: [QueueStep] = []
      for _ in try buffer.readCount() { steps.append(try buffer.readStep()) }
      return .advance(partition, steps)
    case .track:
      return .track(try buffer.readByPartition { (buffer) throws(TopicFormatError) in try buffer.readKept() })
    case .mark:
      let partition = PartitionNumber(try buffer.readNumber())
      let code: UInt8 = try buffer.readNumber()
      guard let mark = QueueMark(rawValue: code) else { throw .invalid("records of a queue have mark \(code)") }
      return .mark(partition, mark, try buffer.readOffsetSet())
    }
  }
}

extension ByteBuffer {
  /// These stand in the place of a retirement, and of an ending.
  private static let lockedCode: UInt8 = 3
  private static let lockedKeyCode: UInt8 = 4
  private static let renewedCode: UInt8 = 6

  fileprivate mutating func readBool() throws(TopicFormatError) -> Bool {
    let byte: UInt8 = try readNumber()
    guard byte <= 1 else { throw .invalid("a flag of a queue is \(byte)") }
    return byte == 1
  }

  fileprivate mutating func readQueueOffset() throws(TopicFormatError) -> Offset {
    let value: UInt64 = try readNumber()
    guard value <= Int64.max else { throw .invalid("a queue has offset \(value)") }
    return Offset(value)
  }

  fileprivate mutating func writeRange(_ offsets: Range<Offset>) {
    writeMultipleIntegers(offsets.lowerBound.rawValue, offsets.upperBound.rawValue, endianness: .little)
  }

  fileprivate mutating func readRange() throws(TopicFormatError) -> Range<Offset> {
    let (start, end) = (try readQueueOffset(), try readQueueOffset())
    guard start < end else { throw .invalid("a range of a queue starts at \(start) and ends at \(end)") }
    return start..<end
  }

  mutating func writeOffsetSet(_ offsets: OffsetSet) { writeList(offsets.ranges) { $0.writeRange($1) } }

  mutating func readOffsetSet() throws(TopicFormatError) -> OffsetSet {
    var offsets = OffsetSet()
    for _ in try readCount() {
      let range = try readRange()
      guard offsets.ranges.last.map({ $0.upperBound < range.lowerBound }) ?? true else {
        throw .invalid("the ranges of a queue touch or are not in order")
      }
      offsets.insert(range)
    }
    return offsets
  }

  fileprivate mutating func writeKept(_ kept: KeptOffsets) {
    writeOffsetSet(kept.skipped)
    writeOffsetSet(kept.lettered)
  }

  fileprivate mutating func readKept() throws(TopicFormatError) -> KeptOffsets {
    var kept = KeptOffsets()
    kept.skipped = try readOffsetSet()
    kept.lettered = try readOffsetSet()
    return kept
  }

  fileprivate mutating func writeState(_ state: UnfinishedRange.State) {
    let lockCode = state.keyHash == 0 ? Self.lockedCode : Self.lockedKeyCode
    let code = state.holder == nil ? state.retirement?.rawValue ?? 0 : lockCode
    writeMultipleIntegers(state.deliveries, state.backoffMilliseconds, code, endianness: .little)
    if let holder = state.holder { writeInteger(holder.rawValue, endianness: .little) }
    if code == Self.lockedKeyCode { writeInteger(state.keyHash, endianness: .little) }
  }

  fileprivate mutating func readState() throws(TopicFormatError) -> UnfinishedRange.State {
    var state = UnfinishedRange.State(deliveries: try readNumber(), backoffMilliseconds: try readNumber())
    let code: UInt8 = try readNumber()
    if code == Self.lockedCode || code == Self.lockedKeyCode {
      guard state.deliveries > 0 else { throw .invalid("a locked record was never delivered") }
      state.holder = WorkerID(rawValue: try readNumber())
      guard code == Self.lockedKeyCode else { return state }
      state.keyHash = try readNumber()
      guard state.keyHash != 0 else { throw .invalid("the key of a locked record has hash 0") }
      return state
    }
    state.retirement = UnfinishedRange.Retirement(rawValue: code)
    guard code == 0 || state.retirement != nil else { throw .invalid("a record is retired for reason \(code)") }
    return state
  }

  fileprivate mutating func writeStep(_ step: QueueStep) {
    writeRange(step.offsets)
    switch step.outcome {
    case .finished(let ending): writeInteger(ending.rawValue)
    case .renewed(let worker, let milliseconds):
      writeMultipleIntegers(Self.renewedCode, worker.rawValue, milliseconds, endianness: .little)
    case .unfinished(let state):
      writeInteger(UInt8(0))
      writeState(state)
    }
  }

  fileprivate mutating func readStep() throws(TopicFormatError) -> QueueStep {
    let (offsets, code): (_, UInt8) = (try readRange(), try readNumber())
    if code == 0 { return QueueStep(offsets, .unfinished(try readState())) }
    if code == Self.renewedCode {
      return QueueStep(offsets, .renewed(WorkerID(rawValue: try readNumber()), milliseconds: try readNumber()))
    }
    guard let ending = QueueStep.Ending(rawValue: code) else { throw .invalid("a record has ending \(code)") }
    return QueueStep(offsets, .finished(ending))
  }

  fileprivate mutating func writeSettings(_ settings: [String: String]) {
    writeList(settings.sorted { $0.key < $1.key }) { buffer, setting in
      buffer.writeText(setting.key)
      buffer.writeText(setting.value)
    }
  }

  fileprivate mutating func readSettings() throws(TopicFormatError) -> [String: String] {
    var (settings, last): ([String: String], String?) = ([:], nil)
    for _ in try readCount() {
      let name = try readText()
      guard last.map({ $0 < name }) ?? true else { throw .invalid("the settings of a group are not in order") }
      (settings[name], last) = (try readText(), name)
    }
    return settings
  }

  fileprivate mutating func writeByPartition<Value>(
    _ values: [PartitionNumber: Value], _ write: (inout ByteBuffer, Value) -> Void
  ) {
    writeList(values.sorted { $0.key < $1.key }) { buffer, element in
      buffer.writeInteger(element.key.rawValue, endianness: .little)
      write(&buffer, element.value)
    }
  }

  fileprivate mutating func readByPartition<Value>(
    _ read: (inout ByteBuffer) throws(TopicFormatError) -> Value
  ) throws(TopicFormatError) -> [PartitionNumber: Value] {
    var (values, last): ([PartitionNumber: Value], PartitionNumber?) = ([:], nil)
    for _ in try readCount() {
      let number = PartitionNumber(try readNumber())
      guard last.map({ $0 < number }) ?? true else { throw .invalid("the partitions of a queue are not in order") }
      values[number] = try read(&self)
      last = number
    }
    return values
  }
}
