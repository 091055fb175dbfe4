import FoundationEssentials
import SwiftProtobuf

/// Converts the options of descriptors. SwiftProtobuf's text format knows the name and the type of every standard option.
extension Message {
  private static var metadataName: String? {
    switch protoMessageName {
    case "google.protobuf.FileOptions": "(confluent.file_meta)"
    case "google.protobuf.MessageOptions": "(confluent.message_meta)"
    case "google.protobuf.FieldOptions": "(confluent.field_meta)"
    case "google.protobuf.EnumOptions": "(confluent.enum_meta)"
    case "google.protobuf.EnumValueOptions": "(confluent.enum_value_meta)"
    default: nil
    }
  }

  /// - Returns: nil for an option that is custom, or of another version of Protobuf.
  static func field(for option: ProtoOption) throws -> [UInt8]? {
    if option.name == metadataName { return ProtoMetadata.field(for: option.value) }
    guard ProtoTokens.isIdentifier(option.name), !option.value.namesExtension else { return nil }
    do {
      return try Self(textFormatString: "\(option.name): \(option.value.text)").serializedBytes()
    } catch TextFormatDecodingError.unknownField {
      return nil
    } catch {
      throw SchemaError("the option \(option.name) cannot be \(option.value.text.prefix(60))")
    }
  }

  /// The options that a text can show, in the order of their numbers, and the bytes of the others.
  func writtenOptions() throws -> (written: [ProtoOption], custom: [UInt8]) {
    var format = TextFormatEncodingOptions()
    format.printUnknownFields = false
    var tokens = try ProtoTokens(textFormatString(options: format))
    var written: [ProtoOption] = []
    for option in try ProtoOption.members(from: &tokens, until: "", depth: 0)
    where option.name != "uninterpreted_option" {
      if option.name == "features", case .message(let features) = option.value {
        written += features.map { ProtoOption(name: "features.\($0.name)", value: $0.value) }
      } else {
        written += option.value.elements.map { ProtoOption(name: option.name, value: $0) }
      }
    }
    guard let name = Self.metadataName else { return (written, Array(unknownFields.data)) }
    let unknown = ProtoMetadata.split(Array(unknownFields.data))
    if let value = unknown.metadata { written.append(ProtoOption(name: name, value: value)) }
    return (written, unknown.others)
  }
}
