import Glibc
import Synchronization

/// Some bytes of an open file.
struct FileRange {
  var file: any File
  var position: UInt64
  var count: Int

  var cost: Int { BackgroundWindow.cost(ofBytes: count) }

  /// The same bytes in parts that a volume counts as one operation each.
  var operations: [FileRange] {
    // A part that began within a page would reach into one page too many.
    let lead = count == 0 ? 0 : Int(position % UInt64(getpagesize()))
    let (first, total) = (position - UInt64(lead), lead + count)
    return stride(from: 0, to: total, by: BackgroundWindow.operationBytes).map { start in
      FileRange(file: file, position: first + UInt64(start), count: min(total - start, BackgroundWindow.operationBytes))
    }
  }
}

extension [FileRange] {
  /// Brings the ranges into the page cache, with as many operations at a time as the volume has room for. It is only a
  /// hint: the reads that follow report what fails.
  func load() {
    guard let scheduler = (first?.file as? DiskFile)?.scheduler else { return }
    // The first question may be the one that shows that the cache can be asked.
    let missing = flatMap(\.operations).filter { $0.disk?.isCached(at: $0.position, count: $0.count) == false }
    guard scheduler.seesPageCache.load(ordering: .relaxed) else {
      // Nothing tells what is missing, so the loads do not wait for a turn.
      for range in self { range.disk?.beginLoading(at: range.position, count: range.count) }
      return
    }
    try? scheduler.background(missing) { round in
      for range in round { range.disk?.beginLoading(at: range.position, count: range.count) }
      for range in round { range.disk?.awaitLoading(at: range.position, count: range.count) }
    }
  }
}

extension FileRange {
  /// Loads the range if it is not cached. A reader that continues behind cached bytes is likely to go on, so its last
  /// operation is filled up, but not beyond `limit`.
  func load(readingAheadTo limit: UInt64, isSequential: Bool = false) {
    guard let disk, position < limit, !disk.isCached(at: position, count: count) else { return }
    var range = droppingCachedPages(on: disk)
    guard range.position < limit else { return }
    if isSequential || (range.position > 0 && disk.isCached(at: range.position - 1, count: 1)) {
      let lead = Int(range.position % UInt64(getpagesize()))
      let operation = BackgroundWindow.operationBytes
      range.count = (lead + range.count + operation - 1) / operation * operation - lead
    }
    range.count = min(range.count, Int(clamping: limit - range.position))
    [range].load()
  }

  /// The previous operation usually ends within this range. One that began at its start would bring that much less.
  private func droppingCachedPages(on disk: DiskFile) -> FileRange {
    let page = UInt64(getpagesize())
    let end = position + UInt64(count)
    var first = position / page
    var last = (end - 1) / page
    while first < last {
      let middle = (first + last) / 2
      if disk.isCached(at: position, count: Int((middle + 1) * page - position)) {
        first = middle + 1
      } else {
        last = middle
      }
    }
    let start = max(position, first * page)
    return FileRange(file: file, position: start, count: Int(end - start))
  }

  fileprivate var disk: DiskFile? { file as? DiskFile }
}
