import Compression
import NIOCore

/// Writes text files in POSIX's ustar format. The images have no tar program.
struct TarArchive {
  private static let blockBytes = 512
  private static let longestNameBytes = 100

  private let folder: String
  private let time: Int
  private var buffer = ByteBuffer()

  /// - Parameter time: the files' modification time, in seconds since 1970.
  init(folder: String, time: Int) {
    self.folder = folder
    self.time = time
  }

  mutating func add(_ name: String, _ text: String) {
    var header = [UInt8](repeating: 0, count: Self.blockBytes)
    func put(_ bytes: some Collection<UInt8>, at offset: Int) {
      header.replaceSubrange(offset..<offset + bytes.count, with: bytes)
    }
    func octal(_ number: Int, digits: Int) -> String {
      String((String(repeating: "0", count: digits) + String(number, radix: 8)).suffix(digits)) + "\0"
    }
    let owner = octal(0, digits: 7)
    put(name.utf8.prefix(Self.longestNameBytes), at: 0)
    put((octal(0o644, digits: 7) + owner + owner).utf8, at: 100)
    put((octal(text.utf8.count, digits: 11) + octal(self.time, digits: 11)).utf8, at: 124)
    // The checksum counts as eight spaces, and the type of a regular file follows it.
    put("        0".utf8, at: 148)
    put("ustar\u{0}00".utf8, at: 257)
    put(self.folder.utf8, at: 345)
    put(octal(header.reduce(0) { $0 + Int($1) }, digits: 6).utf8, at: 148)
    self.buffer.writeBytes(header)
    self.buffer.writeString(text)
    self.buffer.writeRepeatingByte(0, count: (Self.blockBytes - text.utf8.count % Self.blockBytes) % Self.blockBytes)
  }

  func compressed() -> [UInt8] {
    var whole = self.buffer
    whole.writeRepeatingByte(0, count: 2 * Self.blockBytes)
    var output = ByteBuffer()
    Gzip.compress(whole, into: &output)
    return Array(buffer: output)
  }
}
