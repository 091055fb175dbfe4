import SwiftProtobuf

extension FileDescriptor {
  /// Lets through the deepest messages with their fields and options. SwiftProtobuf's own limit is too much for small stacks.
  static var decodingOptions: BinaryDecodingOptions {
    var options = BinaryDecodingOptions()
    options.messageDepthLimit = Limits.declarationDepth + 8
    return options
  }

  /// Clients may register a descriptor in base64, and a registry may serve it as it came.
  ///
  /// - Returns: nil for a text. Each statement of one has a character that base64 lacks.
  init?(base64 text: String) throws {
    guard !text.utf8.starts(with: "//".utf8), let bytes = try? ExactJSON.string(text).asBytes() else { return nil }
    do { try self.init(serializedBytes: bytes, options: Self.decodingOptions) } catch {
      throw SchemaError(
        "the schema is neither a .proto text nor a descriptor in base64 with at most \(Limits.declarationDepth) levels")
    }
  }

  /// The file's declarations as those of a message, so that one function walks both.
  var declarations: MessageDescriptor {
    var top = MessageDescriptor()
    top.nestedType = messageType
    top.enumType = enumType
    top.extension = `extension`
    return top
  }
}
