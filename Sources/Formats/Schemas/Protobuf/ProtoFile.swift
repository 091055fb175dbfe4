import FoundationEssentials
import SwiftProtobuf

/// A linked Protobuf file that came as a text or as a descriptor, and can be served as either.
struct ProtoFile: Sendable {
  /// A registered text has no file name, and Google's runtimes need one.
  private static let defaultName = "default"

  let descriptor: FileDescriptor
  let schema: ProtoSchema
  /// The custom options of a text, or nil if the file came as a descriptor.
  let writtenOptions: [String]?

  init(_ text: String, references: [(name: String, text: String)], isStrict: Bool) throws {
    var own = try Self.read(text, isStrict: isStrict)
    if own.file.name.isEmpty { own.file.name = Self.defaultName }
    let imports = try references.map { name, text in
      var file = try within(name) { try Self.read(text, isStrict: false).file }
      file.name = name
      return file
    }
    let files = try ProtoLinker.link(own.file, references: imports, isStrict: isStrict)
    descriptor = files[0]
    schema = try ProtoSchema(files: files.reversed(), addsBuiltIns: false)
    writtenOptions = own.options
    // A descriptor that cannot be served as a text is refused now, and not when a consumer asks for it.
    if own.options == nil { _ = try ProtoPrinter(descriptor, style: .faithful) }
  }

  func base64() throws -> String { (try descriptor.serializedBytes() as Data).base64EncodedString() }

  static func read(_ text: String, isStrict: Bool) throws -> (file: FileDescriptor, options: [String]?) {
    var options: [String]?
    var file = FileDescriptor()
    if let given = try FileDescriptor(base64: text) {
      file = given
    } else {
      var parser = try ProtoParser(text, isStrict: isStrict)
      file = try parser.file()
      options = parser.customOptions.sorted()
    }
    let marked = file.publicDependency + file.weakDependency
    guard max(file.dependency.count, marked.count) <= Limits.references else {
      throw SchemaError("the file has more than \(Limits.references) imports")
    }
    guard marked.allSatisfy({ file.dependency.indices.contains(Int($0)) }) else {
      throw SchemaError("a public or weak import does not exist")
    }
    for text in [file.syntax] + file.dependency + file.optionDependency {
      try Limits.check(marksIn: Limits.fullName(text, in: ""))
    }
    return (file, options)
  }
}
