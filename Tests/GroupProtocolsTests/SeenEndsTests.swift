import GroupProtocols
import LogFormat
import NIOCore
import Testing

struct SeenEndsTests {
  @Test func aRecordIsDueNeverEarlyAndAtMostAHundredthLate() {
    var ends = SeenEnds(delayMilliseconds: 1000)
    for time in 0..<Int64(3000) {
      ends.note(end: Offset(UInt64(time)), at: .uptimeNanoseconds(0) + .milliseconds(time))
      let allowed = (time - 1010)...max(0, time - 1000)
      #expect(allowed.contains(Int64(ends.dueEnd.rawValue)))
    }
  }
}
