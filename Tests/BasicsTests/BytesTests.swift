import Basics
import Testing

struct BytesTests {
  @Test func allButUnreservedCharactersArePercentEncoded() {
    #expect("aZ9-._~ /%\né".percentEncoded == "aZ9-._~%20%2F%25%0A%C3%A9")
  }

  @Test func aSearchFindsTheFirstPlaceFromAPosition() {
    func find(_ part: String, in text: String, from position: Int = 0) -> Range<Int>? {
      Array(text.utf8).withUnsafeBytes { all in
        Array(part.utf8).withUnsafeBytes { all.range(ofBytes: $0, from: position) }
      }
    }
    #expect(find("aab", in: "aaab") == 1..<4)
    #expect(find("ab", in: "abab", from: 1) == 2..<4)
    #expect(find("ab", in: "abab", from: 3) == nil)
    #expect(find("ba", in: "aab") == nil)
    #expect(find("a", in: "") == nil)
    #expect(find("", in: "") == 0..<0)
  }
}
