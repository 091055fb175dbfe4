import NIOCore
import RPCServer
import Testing

@Suite struct DataFrameJoinerTests {
  private static func frame(_ payload: String, stream: UInt32 = 1, kind: UInt32 = 0, flags: UInt8 = 0) -> [UInt8] {
    var frame = ByteBuffer()
    frame.writeMultipleIntegers(UInt32(payload.utf8.count) << 8 | kind, flags, stream)
    return Array(buffer: frame) + payload.utf8
  }

  private func join(_ bytes: some Sequence<UInt8>, from start: Int = 0) -> [UInt8] {
    Array(buffer: DataFrameJoiner.join(ByteBuffer(bytes: bytes), from: start))
  }

  @Test(arguments: [
    frame("x", stream: 3), frame("x", kind: 1), frame("x", flags: 1), frame("\0x", flags: 8), frame(""),
    frame(String(repeating: "x", count: 3000)),
  ])
  func `Only small frames of one stream without flags are joined`(other: [UInt8]) {
    let frames = [Self.frame("a"), Self.frame("bc"), other, Self.frame("d"), Self.frame("e"), other]
    #expect(join(frames.joined()) == Array([Self.frame("abc"), other, Self.frame("de"), other].joined()))
  }

  @Test func `Parts of frames at both ends of a read stay as they are`() {
    let (one, two) = (Self.frame("ab"), Self.frame("abab"))
    for length in 0..<one.count {
      let (head, tail) = (Array(one.suffix(length)), Array(one.prefix(length)))
      #expect(join([head, one, one, tail].joined(), from: length) == Array([head, two, tail].joined()))
    }
    // The payload of a large frame may look like frames.
    #expect(join(one + one, from: 100) == one + one)
  }

  @Test func `No frame grows beyond 16 KiB`() {
    let part = Self.frame(String(repeating: "x", count: 1024))
    #expect(join(repeatElement(part, count: 17).joined()) == Self.frame(String(repeating: "x", count: 16_384)) + part)
  }
}
