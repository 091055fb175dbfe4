import Foundation
import TestSupport
import Testing

@testable import Schemas

struct SchemaFileTests {
  @Test func importsAreFoundOrNamed() throws {
    let own = try TemporaryDirectory()
    let other = try TemporaryDirectory()
    let file = own.file("a.proto")
    try "import 'b.proto';\r\nimport 'options.proto';\r\nmessage A { optional B b = 1; }".write(
      toFile: file, atomically: false, encoding: .utf16)
    try Data("\u{FEFF}message B {}".utf8).write(to: URL(filePath: other.file("b.proto")))
    expectRefusal("add the import path that has options.proto, b.proto") { try Schema(file: file) }
    #expect(try Schema(file: file, importPaths: [other.path]).read("0a 00") == #"{"b":{}}"#)
    withExtendedLifetime((own, other)) {}
  }

  @Test func aFileDecodesWithAndWithoutAFrame() async throws {
    let decoder = PayloadDecoder.schema(try Schema(.avro, text: #"["string"]"#))
    #expect(await decoder.decode(bytes("00 00 00 00 01 00 02 61")).shown == #""a""#)
    #expect(await decoder.decode(bytes("00 06 61 62 63")).shown == #""abc""#)
  }
}
