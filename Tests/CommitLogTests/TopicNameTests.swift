import Testing

@testable import ReplicatedState

extension TopicName: ExpressibleByStringLiteral {
  /// Creates a topic name from a literal, which must be valid.
  package init(stringLiteral text: String) {
    do { try self.init(text) } catch { preconditionFailure("\(error)") }
  }
}

@Suite("Names and ids of topics")
struct TopicNameTests {
  @Test(
    "names that there can be",
    arguments: ["a", "orders", "Team-1.orders_v2", "...", String(repeating: "x", count: 249)])
  func valid(text: String) throws {
    #expect(try TopicName(text).description == text)
  }

  private static let rule = #"a name has 1 to 249 of the characters a-z, A-Z, 0-9, ".", "_" and "-""#

  @Test(
    "a text that is no name is refused with the reason, the place and the rule",
    arguments: [
      ("", "the topic name is empty"),
      (String(repeating: "x", count: 250), "the topic name has 250 characters"),
      ("orders ", #"the topic name "orders " has a blank at position 7"#),
      ("orders\n", #"the topic name "orders\n" has a line break at position 7"#),
      ("orders\r\n", #"the topic name "orders\r\n" has a line break at position 7"#),
      ("\torders", #"the topic name "\torders" has a tab at position 1"#),
      ("\u{FEFF}orders", #"the topic name "\u{FEFF}orders" has a byte order mark (U+FEFF) at position 1"#),
      ("or\u{200B}ders", #"the topic name "or\u{200B}ders" has an invisible character (\u{200B}) at position 3"#),
      ("team/orders", #"the topic name "team/orders" has the character "/" at position 5"#),
      ("aufträge", #"the topic name "aufträge" has the character "ä" at position 6"#),
      (
        String(repeating: "x", count: 300) + "!",
        #"the topic name "\#(String(repeating: "x", count: 249))…" has the character "!" at position 301"#
      ),
    ] as [(String, String)])
  func invalid(text: String, reason: String) {
    let error = #expect(throws: TopicNameError.self) { try TopicName(text) }
    #expect(error?.description == "\(reason): \(Self.rule)")
  }

  @Test("names of directories are no names of topics", arguments: [".", ".."])
  func dots(text: String) {
    #expect(throws: TopicNameError.dots(text)) { try TopicName(text) }
  }

  @Test(
    "the name that was meant",
    arguments: [
      ("oders", "orders"), ("ordres", "orders"), ("orderss", "orders"), ("ORDERS", "orders"), ("lgo", "log"),
      ("user_events", "user-events"), ("usr-evnts", "user-events"), ("payments.europe.v3", "payments.europe.v2"),
      ("words", nil), ("x", nil), ("user", nil), ("something-else", nil),
    ] as [(TopicName, TopicName?)])
  func nearest(name: TopicName, expected: TopicName?) {
    let names: [TopicName] = ["log", "orders", "payments.europe.v2", "payments.europe.v22", "user-events", "y"]
    #expect(TopicName.nearest(to: name, among: names) == expected)
    #expect(TopicName.nearest(to: name, among: names.reversed()) == expected)
  }

  @Test("an id is written as 32 hexadecimal digits, and read from them only")
  func ids() {
    let id = TopicID(high: 0xAB, low: .max)
    #expect(id.description == "00000000000000abffffffffffffffff")
    #expect(TopicID(id.description) == id)
    for text in ["", "ab", "+0000000000000abffffffffffffffff", "00000000000000abfffffffffffffffg"] {
      #expect(TopicID(text) == nil)
    }
  }
}
