import Testing

@testable import Schemas

struct JSONTests {
  @Test func orderAndDigitsAreKept() throws {
    let json = try ExactJSON(parsing: Array(#" {"b": 1.10, "a": [9007199254740993, "\u001b\ud83d\ude00"]} "#.utf8))
    #expect(json.text == #"{"b":1.10,"a":[9007199254740993,"\u001b😀"]}"#)
    #expect(try ExactJSON(parsing: Array(json.indentedText.utf8)) == json)
  }

  @Test(arguments: ["", "01", "1.", "[1,]", "{a:1}", #""\ud83d""#, #""\u+123""#, "1 1"])
  func invalidJSONIsRefused(text: String) {
    expectRefusal("column") { try ExactJSON(parsing: Array(text.utf8)) }
  }

  @Test(arguments: [
    ("-x", "a digit at column 2"), ("[\n\"a", "a closing quote at line 2, column 3"),
    (#""\q""#, #"an escape such as \n or \u00e9 at column 3"#), (#""\u12x""#, #"\u00e9 at column 4"#),
    (#""\udc00""#, "a surrogate pair at column 8"), ("[1 /* open", "',' or ']' at column 4"),
    ("{/**/\"a\"//\n:/**/1} x", "the end at line 2, column 9"),
  ])
  func aMistakeIsNamedWithItsPlace(text: String, says: String) {
    expectRefusal(says) { try ExactJSON(parsing: Array(text.utf8), allowsComments: true) }
  }

  @Test(arguments: [
    ("items.sku=B", true), ("items.0.sku=B", false), ("items.1.sku=B", true), ("price=12.5", true), ("price=12", false),
    ("id=9007199254740992", false), ("a.b=x=y", true), ("x=y", true), ("sku", true), ("SKU", false),
  ])
  func queriesFindTextAndFields(typed: String, matches: Bool) throws {
    let text = #"{"id":9007199254740993,"price":12.50,"items":[{"sku":"A"},{"sku":"B"}],"a.b":"x=y"}"#
    #expect(try ValueQuery(typed).matches(ExactJSON(parsing: Array(text.utf8))) == matches)
  }

  @Test func valuesAreCheckedAgainstAJSONSchema() throws {
    let schema = try Schema(
      .json,
      text: #"{"required":["a"],"properties":{"a":{"items":{"$ref":"n.json#/n"}}},"additionalProperties":false}"#,
      references: [("n.json", #"{"n":{"type":"integer","minimum":0}}"#)])
    #expect(try schema.write(#"{"a": [1.0]}"#) == Array(#"{"a":[1.0]}"#.utf8))
    expectRefusal("a[1]: expected the type integer") { try schema.write(#"{"a":[1,1.5]}"#) }
    expectRefusal("minimum is 0") { try schema.write(#"{"a":[-1]}"#) }
    expectRefusal("'a' is missing") { try schema.write("{}") }
    expectRefusal("no field 'b'") { try schema.write(#"{"a":[],"b":1}"#) }
    expectRefusal("deeper") { try Schema(.json, text: ##"{"anyOf":[{"$ref":"#"},{"$ref":"#"}]}"##).write("1") }
  }

  @Test func aReferenceIsFollowedInItsOwnDocument() throws {
    let schema = try Schema(
      .json, text: ##"{"prefixItems":[{"$ref":"#/t"},{"$ref":"n.json"},{"$ref":"#/t"}],"t":{"type":"string"}}"##,
      references: [("n.json", ##"{"$ref":"#/t","t":{"type":"integer"}}"##)])
    _ = try schema.write(#"["a",1,"b"]"#)
    expectRefusal("[1]: expected the type integer") { try schema.write(#"["a","b"]"#) }
    expectRefusal("[2]: expected the type string") { try schema.write(#"["a",1,2]"#) }
  }

  @Test func anAnchorIsNotTakenForAPointer() throws {
    let schema = try Schema(.json, text: ##"{"items":{"$ref":"#items"},"$defs":{"a":{"$anchor":"items"}}}"##)
    #expect(try schema.write("[1]") == Array("[1]".utf8))
  }

  @Test func keysCanBeNumbers() async throws {
    #expect(try PayloadEncoder.int32.encode(.number("-2")) == bytes("ff ff ff fe"))
    #expect(await PayloadDecoder.int32.decode(bytes("ff ff ff fe")).shown == "-2")
    #expect(await PayloadDecoder.int64.decode([1]).shown == "an int64 has 8 bytes, not 1")
  }

  @Test(arguments: [
    ("Müller", #"{"n":"M\u00fcller"}"#, true), ("AT&T", #" ["AT\u0026T"]"#, true), ("a/b", #""a\/b""#, true),
    ("n=1", #"{"n":1}"#, true), ("Müller", #"{"n":"M\\u00fcller"}"#, false),
  ])
  func queriesSeeThroughEscapes(typed: String, json: String, matches: Bool) {
    #expect(ValueQuery(typed).matches(json: json.utf8) == matches)
  }
}
