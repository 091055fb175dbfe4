package import LogFormat

/// Consecutive batches that a Fetch handles as one.
package enum StoredSpan: Sendable {
  case batch(StoredRecords)
  /// None of them is empty or aborted.
  case joined(JoinedBatches)

  package var byteCount: Int {
    switch self {
    case .batch(let stored): stored.byteCount
    case .joined(let batches): batches.byteCount
    }
  }

  package var nextOffset: Offset {
    switch self {
    case .batch(let stored): stored.nextOffset
    case .joined(let batches): batches.nextOffset
    }
  }

  /// nil if it is joined.
  package var batch: StoredRecords? { if case .batch(let stored) = self { stored } else { nil } }
}

extension [StoredSpan] {
  /// Takes the batches that end at `end` or before.
  package init(_ read: [JoinedBatches], before end: Offset) {
    self.init()
    for batches in read {
      let (head, rest) = batches.split(at: end)
      if let head, head.hasGaps { self += head.map { .batch(.topic($0)) } } else if let head { append(.joined(head)) }
      guard rest == nil else { break }
    }
  }

  /// Each batch by itself.
  package var batches: [StoredRecords] {
    var all: [StoredRecords] = []
    for span in self {
      switch span {
      case .batch(let stored): all.append(stored)
      case .joined(let batches): for batch in batches { all.append(.topic(batch)) }
      }
    }
    return all
  }

  /// The batches that end behind `offset`.
  package func suffix(behind offset: Offset) -> [StoredSpan] {
    var rest = Array(drop { $0.nextOffset <= offset })
    if case .joined(let batches)? = rest.first, let later = batches.split(at: offset).rest { rest[0] = .joined(later) }
    return rest
  }

  /// The batches that fit in so many bytes, and by itself the first one that does not.
  package func prefix(reaching bytes: Int) -> [StoredSpan] {
    var space = bytes
    for (index, span) in enumerated() {
      guard span.byteCount > space else {
        space -= span.byteCount
        continue
      }
      guard case .joined(let batches) = span else { return Array(self[...index]) }
      let (head, rest) = batches.split(afterBytes: space)
      let misfit = rest?.first { _ in true }
      return self[..<index] + [head.map(StoredSpan.joined), misfit.map { .batch(.topic($0)) }].compactMap(\.self)
    }
    return self
  }
}
