import Basics
import FoundationEssentials
import Testing

struct DateParsingTests {
  @Test func `A time may have a fraction or an offset`() {
    #expect(Date(rfc3339: "1970-01-02T00:00:00Z") == Date(timeIntervalSince1970: 86_400))
    #expect(Date(rfc3339: "1970-01-02T00:00:00.500Z") == Date(timeIntervalSince1970: 86_400.5))
    #expect(Date(rfc3339: "1970-01-02T02:00:00+02:00") == Date(timeIntervalSince1970: 86_400))
  }

  @Test(arguments: ["", "tomorrow", "1970-01-02"])
  func `Other text is not a time`(text: String) { #expect(Date(rfc3339: text) == nil) }
}
