import FoundationEssentials
import ProgLogClient

/// The files of travisjeffery/proglog's log.
///
/// A replicated one has two directories: `log` with the records that were committed, from which it answers its consumers, and `raft/log`
/// with Raft's entries, committed or not. Both have store files by the offset of their first record, and index files, which are not
/// needed to read them and are wrong after a crash.
struct ProglogDirectory {
  /// The trailing bytes of a store file that are not a record: a write cut short when the server stopped, or damage.
  struct Remainder: Equatable, CustomStringConvertible {
    let path: String
    let position: Int
    let bytes: Int

    var description: String {
      "\(self.path): the last \(self.bytes) bytes, from byte \(self.position) on, are not a whole record, "
        + "and are left out"
    }
  }

  struct NotFound: Error, CustomStringConvertible {
    let description: String
  }

  private let stores: [(base: UInt64, path: String)]

  /// - Parameter path: proglog's data directory, or the one with the store files.
  init(path: String) throws(NotFound) {
    guard !FileManager.default.fileExists(atPath: "\(path)/../stable") else {
      throw NotFound(
        description: "\(path) contains proglog's Raft entries: give the data directory, which contains log and raft")
    }
    let directory = FileManager.default.fileExists(atPath: "\(path)/log") ? "\(path)/log" : path
    let names: [String]
    do { names = try FileManager.default.contentsOfDirectory(atPath: directory) } catch {
      throw NotFound(
        description: "cannot read the directory \(directory): does it exist, and are you allowed to read it?")
    }
    self.stores = names.compactMap { name -> (base: UInt64, path: String)? in
      // ProgLog's own files have 20 digits.
      let base = name.hasSuffix(".store") ? UInt64(name.dropLast(6)) : nil
      guard let base, "\(base).store" == name else { return nil }
      return (base, "\(directory)/\(name)")
    }.sorted { $0.base < $1.base }
    guard !self.stores.isEmpty else {
      throw NotFound(
        description: "\(directory) has no proglog store files, such as 0.store: give proglog's data directory")
    }
  }

  /// Reads all records in their order.
  ///
  /// - Parameter take: is given those of a piece of a file; never none.
  /// - Returns: what was no record.
  func read(_ take: ([Record]) async throws -> Void) async throws -> [Remainder] {
    var remainders: [Remainder] = []
    for store in self.stores {
      let file = try InputFile(path: store.path)
      var decoder = StoreDecoder(base: store.base)
      var bytes = 0
      while let chunk = try await file.read() {
        bytes += chunk.count
        let records = decoder.records(in: chunk)
        if !records.isEmpty { try await take(records) }
      }
      if decoder.position < bytes {
        remainders.append(Remainder(path: store.path, position: decoder.position, bytes: bytes - decoder.position))
      }
    }
    return remainders
  }
}

/// Cuts the bytes of one of proglog's store files into records: a length of 8 bytes, big-endian, and a protobuf `Record` of that many.
/// A value; holds one record at most.
struct StoreDecoder {
  private static let lengthBytes = 8
  /// The largest record that a server can be set to take, and what a message has beside it. A longer one is no record.
  private static let maximumBytes = 65 << 20

  /// In the file: where the record begins that has not come whole yet, or what is none.
  private(set) var position = 0
  /// Whether the rest of the file is unreadable.
  private(set) var isBroken = false
  private var partial: [UInt8] = []
  /// Offsets ascend. Zeros, as a file system leaves them behind a crash, would else be empty records.
  private var nextOffset: UInt64

  /// - Parameter base: the offset in the file's name.
  init(base: UInt64) {
    self.nextOffset = base
  }

  /// The records that end in `chunk`.
  mutating func records(in chunk: [UInt8]) -> [Record] {
    guard !self.isBroken else { return [] }
    self.partial += chunk
    var records: [Record] = []
    var start = 0
    while self.partial.count - start >= Self.lengthBytes {
      let body = start + Self.lengthBytes
      let length = self.partial[start..<body].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
      guard length <= Self.maximumBytes else {
        self.isBroken = true
        break
      }
      guard self.partial.count - body >= Int(length) else { break }
      let end = body + Int(length)
      guard let record = try? Record(serialized: Array(self.partial[body..<end])),
        (self.nextOffset..<UInt64.max).contains(record.offset)
      else {
        self.isBroken = true
        break
      }
      records.append(record)
      self.nextOffset = record.offset + 1
      start = end
    }
    self.partial.removeFirst(start)
    self.position += start
    return records
  }
}
