import Basics
import Testing

struct HexDigitTests {
  @Test func `Every byte has the value that the standard library reads`() {
    for byte in UInt8.min...UInt8.max {
      #expect(byte.hexDigitValue == UInt8(String(UnicodeScalar(byte)), radix: 16))
    }
  }
}
