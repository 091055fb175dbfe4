import SwiftProtobuf
import Testing

@testable import Schemas

struct ParsedProtobufTests {
  /// Only a message with a required field is of proto2.
  private func schema(_ fields: String) throws -> ParsedSchema {
    try ParsedSchema(.protobuf, "syntax = 'proto\(fields.contains("required") ? 2 : 3)'; message M { \(fields) }")
  }

  @Test func aTextSurvivesItsDescriptor() throws {
    let text = #"""
      syntax = "proto2";
      package p;

      import public "confluent/meta.proto";
      option java_package = "a.b";

      message M {
        extensions 100 to max;
        reserved 7 to 9;
        reserved "old";
        optional bytes a = 1 [default = "\377\n", json_name = "A", deprecated = true];
        oneof o {
          group G = 2 {
            required double d = 1 [default = -1e-07];
          }
        }
        map<string, .p.M> m = 3 [(confluent.field_meta) = { params: [{ key: "k", value: "v" }], tags: ["PII"] }];
      }

      service S {
        rpc R(stream .p.M) returns (.p.M.G) { option idempotency_level = IDEMPOTENT; }
      }

      """#
    #expect(try ParsedSchema(.protobuf, ParsedSchema(.protobuf, text).text(serialized: true)).text() == text)
  }

  @Test func aDescriptorIsCompleteAndLacksOnlyCustomOptions() throws {
    let written = try schema("optional M a_b = 1 [(mine).x = 1];")
    let serialized = try written.text(serialized: true)
    let message = try #require(try FileDescriptor(base64: serialized)).messageType[0]
    #expect([message.field[0].typeName, message.field[0].jsonName, message.oneofDecl[0].name] == [".M", "aB", "_a_b"])
    #expect(try ParsedSchema(.protobuf, serialized).canonicalForm().matches(written.canonicalForm()))
  }

  @Test(arguments: [false, true])
  func aMessageKeepsItsIndexesInBothForms(entryIsFirst: Bool) throws {
    let entry = "repeated AEntry a = 1; message AEntry { option map_entry = true; int32 key = 1; int32 value = 2; }"
    var form = try schema("\(entryIsFirst ? entry : "map<int32, int32> a = 1;") message N {}")
    for serialized in [true, false] {
      form = try ParsedSchema(.protobuf, form.text(serialized: serialized))
      #expect(
        try bytes("0 0 0 0 1 4 0 \(entryIsFirst ? 2 : 0)").withUnsafeBytes { try form.makeChecker().recordName(of: $0) }
          == "M.N")
    }
  }

  @Test(arguments: [CanonicalForm.Style.plain, .normalized, .java])
  func textsWhoseIndexesDifferAreDifferentSchemas(style: CanonicalForm.Style) throws {
    let entry = "repeated AEntry a = 1; message AEntry { option map_entry = true; int32 key = 1; int32 value = 2; }"
    let ofMap = try schema("map<int32, int32> a = 1; message N {}").canonicalForm(style)
    let shifted = try schema("\(entry) message N {}")
    #expect(try !shifted.canonicalForm(style).matches(ofMap))
    #expect(try schema("message N {} \(entry)").canonicalForm(style).matches(ofMap))
    let descriptor = try ParsedSchema(.protobuf, shifted.text(serialized: true))
    #expect(try descriptor.canonicalForm(style).matches(shifted.canonicalForm(style)))
  }

  @Test func aTypeNeedsItsImport() throws {
    func parse(_ middle: String) throws -> ParsedSchema {
      try ParsedSchema(
        .protobuf, text: "import 'b'; message M { optional A a = 1; }",
        references: [("a", "message A {}"), ("b", middle)])
    }
    _ = try parse("import public 'a';")
    expectRefusal("'A' is not defined") { try parse("import 'a';") }
    expectRefusal("'c' is not among the references") { try parse("import 'c';") }
    #expect(
      ParsedSchema.isBuiltIn(import: "google/type/latlng.proto") && !ParsedSchema.isBuiltIn(import: "confluent/a"))
  }

  @Test(arguments: [
    ("reserved 1, 3 to 5; int32 a = 4;", "4 of a is reserved"),
    ("reserved 'a'; int32 a = 1;", "name a is reserved"),
    ("reserved 1 to 3, 3;", "overlap"),
    ("int32 a = 19000;", "Protobuf itself"),
    ("int32 a_b = 1; int32 aB = 2;", "JSON name"),
    ("enum E { A = 1; }", "must be 0"),
    ("enum E { A = 0; B = 0; }", "allow_alias"),
    ("enum E { A = 0; } enum F { A = 0; }", "M.A is defined twice"),
    ("reserved 536870912;", "ends above"),
    ("required E a = 1; map<int32, E> m = 2; enum E { A = 1; }", "must begin with 0"),
    ("oneof o {}", "empty"),
    ("map<float, M> a = 1;", "a key that is"),
    ("string a = 1 [packed = true];", "packed"),
    ("int32 a = 1 [deprecated = 'yes'];", "cannot be"),
    ("int32 a = 1 [default = 1];", "no default"),
    ("required uint32 a = 1 [default = -1];", "does not fit"),
    ("required M a = 1; M b = 2;", "must be optional"),
    ("required M a = 1; extend M { optional M b = 2; }", "for extensions"),
    ("google.protobuf.Any a = 1;", "not defined"),
  ])
  func mistakesAreRefused(fields: String, problem: String) throws {
    expectRefusal(problem) { try schema(fields) }
  }

  @Test(arguments: [
    ("int64 x = 1; bytes b = 2; M c = 3;", "bool a = 1; repeated string b = 2; M d = 4;", ""),
    ("sint32 a = 1;", "int32 a = 1;", "M.a: the reader's sint32"),
    ("int32 a = 1;", "repeated int32 a = 1;", "repeats"),
    ("map<int32, M> a = 1;", "map<int64, M> b = 1;", ""),
    ("map<int32, M> a = 1;", "map<string, M> a = 1;", "M.AEntry.key"),
    ("N a = 1; message N {}", "M a = 1;", "type is M.N"),
    ("", "message N {}", "M.N: the reader lacks"),
    ("required M a = 1;", "M a = 1;", "requires"),
    ("", "required M a = 1;", "required field"),
    ("", "optional int32 a = 1;", ""),
    ("oneof o { M a = 1; M b = 2; }", "M a = 1;", ""),
    ("oneof o { M a = 1; M b = 2; }", "M a = 1; M b = 2;", "may set both"),
    ("oneof o { M a = 1; }", "oneof o { M a = 1; M b = 2; }", "M.b: the reader's oneof"),
  ])
  func aReaderIsComparedWithAWriter(reader: String, writer: String, problem: String) throws {
    expect(try schema(reader).incompatibilities(reading: schema(writer)), problem)
  }

  @Test(arguments: [
    ("M m = 1; string s = 9;", "00 0a 03 4a 01 ff", "m.s: a string is not UTF-8"),
    ("required string s = 1;", "00 0a 01 ff", ""),
    ("string s = 1;", "00 08 01", "s: expected the wire type"),
    ("repeated float f = 1;", "00 0d 0 0 0 0 0a 04 0 0 0 0", ""),
    ("repeated float f = 1;", "00 0a 03 0 0 0", "f: a length of 4"),
    (
      "required group G = 1 { required bool a = 1; required bool b = 2; }", "00 0b 08 01 08 01 0c",
      "g: the required field 'b'"
    ),
    ("", "00 0b 10 01 0c", ""),
    ("", "00 0b 14", "without a start"),
    ("", "00 00", "not the tag"),
    ("", "02 02", "no message at"),
  ])
  func recordsAreChecked(fields: String, hex: String, problem: String) throws {
    expect(try schema(fields).problems(in: bytes(hex)), problem)
  }

  @Test(arguments: ["int32 a = 1 [default = 1];", "E a = 1; enum E { option features.enum_type = CLOSED; A = 1; }"])
  func implicitPresenceNeedsZeroAsTheDefault(fields: String) throws {
    let text = "edition = '2023'; message M { \(fields) }"
    _ = try ParsedSchema(.protobuf, text)
    expectRefusal("implicit presence") {
      try ParsedSchema(.protobuf, text + "option features.field_presence = IMPLICIT;")
    }
  }
}
