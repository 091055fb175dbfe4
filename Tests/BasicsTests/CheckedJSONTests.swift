import Basics
import Foundation
import Testing

struct CheckedJSONTests {
  private static let long = "1" + String(repeating: "0", count: 200) + "e-183"

  @Test func `A large integer is read or refused with any number of zeros`() {
    for count in 0..<400 {
      let zeros = String(repeating: "0", count: count)
      let texts = [
        "0.\(zeros)1e\(count + 18)", "1\(zeros)E\(17 - count)", "100000000000000000.0\(zeros)", "1e\(zeros)17",
        "100000000000000000.\(zeros)1",
      ]
      for text in texts {
        let number = try? CheckedJSON.decode(Int64.self, from: Data(text.utf8))
        #expect(number == nil || number == 100_000_000_000_000_000, "\(text)")
      }
    }
  }

  @Test(arguments: [String.Encoding.utf8, .utf16, .utf16BigEndian, .utf32LittleEndian])
  func `A long number is found behind any string`(encoding: String.Encoding) throws {
    let json = try #require(#"{"•\"\\":\#(Self.long)}"#.data(using: encoding))
    #expect(throws: CheckedJSON.NumberTooLong.self) { try CheckedJSON.decode([String: Int64].self, from: json) }
  }

  @Test func `Strings and ordinary exponents pass`() throws {
    let json = Data(#"{"\"\#(Self.long)":1.5e3}"#.utf8)
    #expect(try CheckedJSON.decode([String: Int].self, from: json) == ["\"\(Self.long)": 1500])
  }
}
