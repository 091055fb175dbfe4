import Testing

@testable import Logd

struct HeapTrimmerTests {
  @Test func `A large heap is trimmed each time that it has grown`() {
    var trimmer = HeapTrimmer()
    let mebibytes = [30, 500, 600, 601, 640, 650, 520, 560, 570, 100, 400]
    let trimmed = mebibytes.filter { trimmer.shouldTrim(residentBytes: $0 << 20) }
    #expect(trimmed == [600, 650, 570])
  }
}
