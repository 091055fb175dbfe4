import Testing

@testable import ProgLogClient

@Suite struct TransitClockTests {
  /// At a millisecond, so many bytes have moved.
  struct Step: Sendable {
    let time: Int
    let bytes: Int
    let direction: TransitClock.Direction
    let hasMore: Bool

    static func down(_ time: Int, _ bytes: Int = 10, more: Bool = true) -> Step {
      Step(time: time, bytes: bytes, direction: .inbound, hasMore: more)
    }

    static func up(_ time: Int, _ bytes: Int = 10, more: Bool = true) -> Step {
      Step(time: time, bytes: bytes, direction: .outbound, hasMore: more)
    }
  }

  private static let cases: [(String, [Step], Int)] = [
    ("a slow answer", [.down(0), .down(400), .down(900, more: false)], 900),
    ("answers that arrive whole", [.down(0, more: false), .down(500, more: false)], 0),
    ("the wait between two slow answers", [.down(0), .down(100, more: false), .down(900), .down(950)], 150),
    ("a server that freezes within an answer", [.down(0), .down(100)], 100),
    ("a request that is acknowledged in bursts", [.up(0), .up(100, 0), .up(200, 0), .up(300)], 300),
    ("a server that takes no more", [.up(0), .up(100), .up(200, 0), .up(3_000, 0)], 100),
    ("a backlog that begins without progress", [.up(0, 0), .up(100)], 100),
    ("both directions at once", [.up(0), .down(0), .up(100), .down(150), .up(200)], 200),
    ("a whole answer during a slow request", [.up(0), .down(50, more: false), .up(100)], 100),
    ("a pause of the network", [.down(0), .down(6_000), .down(6_100)], 100),
    ("a socket that closes within an answer", [.down(0), .down(100, 0, more: false), .down(900)], 0),
    ("four times the bytes that can be ahead", [.down(0, 0), .down(1_000, 2_000), .down(2_000, 2_000)], 500),
  ]

  @Test(arguments: cases)
  func `Only time in which bytes move and more follow is transit`(name: String, steps: [Step], milliseconds: Int) {
    let start = ContinuousClock.now
    var clock = TransitClock(maximumBytes: 1_000)
    let before = clock.reading
    for step in steps {
      clock.moved(step.bytes, step.direction, hasMore: step.hasMore, at: start + .milliseconds(step.time))
    }
    #expect(clock.transit(since: before) == .milliseconds(milliseconds))
    #expect(clock.transit(since: clock.reading) == .zero)
  }

  @Test(arguments: [false, true], [1, 2, 7, 300, 1_000])
  func `A frame is under way from its first byte until its last`(isSecure: Bool, readBytes: Int) {
    var bytes: [UInt8] = []
    var ends: Set<Int> = []
    for length in [291, 0, 3, 256] {
      let field = [UInt8(length >> 8), UInt8(length & 0xFF)]
      bytes += isSecure ? [23, 3, 3] + field : [0] + field + [0, 1, 0, 0, 0, 1]
      bytes += [UInt8](repeating: 0xFF, count: length)
      ends.insert(bytes.count)
    }
    var frames = FrameProgress(isSecure: isSecure)
    for start in stride(from: 0, to: bytes.count, by: readBytes) {
      let end = min(start + readBytes, bytes.count)
      bytes[start..<end].withUnsafeBytes { frames.take($0) }
      #expect(frames.isWithinFrame == !ends.contains(end), "after \(end) bytes")
    }
  }
}
