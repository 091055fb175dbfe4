import LogFormat

/// A dictionary of merged files in the order in which they were made.
///
/// Copies share their pages, so a change costs the same with a million files as with a thousand.
package struct FileMap<Value> {
  private var files = SortedFiles()
  /// The pages match those of `files`.
  private var pages: [[Value]] = []
  package private(set) var count = 0
  /// The total size of the files.
  package private(set) var bytes: UInt64 = 0

  package init() {}

  package var isEmpty: Bool { count == 0 }
  package var keys: FlattenSequence<[[MergedFile]]> { files.pages.joined() }
  package var values: FlattenSequence<[[Value]]> { pages.joined() }

  package func contains(_ file: MergedFile) -> Bool { files.place(of: file).isFound }

  /// The file with that many before it.
  package func key(at position: Int) -> MergedFile? {
    var rest = position
    for page in files.pages {
      if rest < page.count { return page[rest] }
      rest -= page.count
    }
    return nil
  }

  /// The first file that was made after this one, which need not be here.
  package func key(after file: MergedFile) -> MergedFile? {
    let place = files.place(of: file)
    return files.pages[place.page...].joined().dropFirst(place.slot + (place.isFound ? 1 : 0)).first
  }

  package subscript(file: MergedFile) -> Value? {
    get {
      let place = files.place(of: file)
      return place.isFound ? pages[place.page][place.slot] : nil
    }
    set {
      let place = files.place(of: file)
      switch (newValue, place.isFound) {
      case (let value?, true): pages[place.page][place.slot] = value
      case (let value?, false): insert(file, value, at: place)
      case (nil, true): remove(at: place)
      case (nil, false): break
      }
    }
  }

  private mutating func insert(_ file: MergedFile, _ value: Value, at place: SortedFiles.Place) {
    if pages.isEmpty {
      files.pages = [[]]
      pages = [[]]
    }
    files.pages[place.page].insert(file, at: place.slot)
    pages[place.page].insert(value, at: place.slot)
    count += 1
    bytes &+= file.bytes
    guard pages[place.page].count > SortedFiles.filesInPage else { return }
    files.pages.splitPage(at: place.page)
    pages.splitPage(at: place.page)
  }

  private mutating func remove(at place: SortedFiles.Place) {
    bytes &-= files.pages[place.page].remove(at: place.slot).bytes
    pages[place.page].remove(at: place.slot)
    count -= 1
    guard pages[place.page].isEmpty else { return }
    files.pages.remove(at: place.page)
    pages.remove(at: place.page)
  }
}

extension FileMap: Sendable where Value: Sendable {}

extension FileMap: Sequence {
  package func makeIterator() -> some IteratorProtocol<(key: MergedFile, value: Value)> {
    zip(keys, values).lazy.map { (key: $0, value: $1) }.makeIterator()
  }
}

extension FileMap: Equatable where Value: Equatable {
  package static func == (left: Self, right: Self) -> Bool {
    guard left.count == right.count else { return false }
    // Shared pages are compared by their addresses.
    if left.files.pages == right.files.pages { return left.pages == right.pages }
    return left.keys.elementsEqual(right.keys) && left.values.elementsEqual(right.values)
  }
}

extension FileMap: Hashable where Value: Hashable {
  package func hash(into hasher: inout Hasher) { hasher.combine(bytes) }
}

/// The keys of a ``FileMap``. The type is not generic, so that searches are optimised for callers in other modules too.
private struct SortedFiles: Sendable {
  struct Place {
    var page = 0
    var slot = 0
    var isFound = false
  }

  /// A page of 32 KiB is copied in microseconds.
  static let filesInPage = 1024

  /// None is empty.
  var pages: [[MergedFile]] = []

  /// Where the file is, or belongs.
  func place(of file: MergedFile) -> Place {
    guard !pages.isEmpty else { return Place() }
    let page = min(pages.sortedIndex { $0[$0.count - 1].precedes(file) }, pages.count - 1)
    let slot = pages[page].sortedIndex { $0.precedes(file) }
    return Place(page: page, slot: slot, isFound: slot < pages[page].count && pages[page][slot] == file)
  }
}

extension MergedFile {
  fileprivate func precedes(_ other: MergedFile) -> Bool {
    guard point == other.point else { return point.rawValue < other.point.rawValue }
    return (number, checksum, bytes, retentionClass.rawValue) < (
      other.number, other.checksum, other.bytes, other.retentionClass.rawValue
    )
  }
}

extension Array {
  /// Neither half keeps spare capacity.
  fileprivate mutating func splitPage<Value>(at position: Int) where Element == [Value] {
    let page = self[position]
    self[position] = [Value](page[..<(page.count / 2)])
    insert([Value](page[(page.count / 2)...]), at: position + 1)
  }
}
