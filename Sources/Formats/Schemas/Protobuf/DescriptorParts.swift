import SwiftProtobuf

/// The lists of a message that is being parsed. A descriptor copies a whole list for each change, which would be quadratic.
struct MessageParts {
  var field: [FieldDescriptor] = []
  var `extension`: [FieldDescriptor] = []
  var nestedType: [MessageDescriptor] = []
  var enumType: [EnumDescriptor] = []
  var oneofDecl: [Google_Protobuf_OneofDescriptorProto] = []
  var extensionRange: [MessageDescriptor.ExtensionRange] = []
  var reservedRange: [MessageDescriptor.ReservedRange] = []
  var reservedName: [String] = []

  func descriptor(named name: String) -> MessageDescriptor {
    var descriptor = MessageDescriptor()
    descriptor.name = name
    descriptor.field = field
    descriptor.extension = `extension`
    descriptor.nestedType = nestedType
    descriptor.enumType = enumType
    descriptor.oneofDecl = oneofDecl
    descriptor.extensionRange = extensionRange
    descriptor.reservedRange = reservedRange
    descriptor.reservedName = reservedName
    return descriptor
  }
}

/// The lists of an enum that is being parsed, for the same reason.
struct EnumParts {
  var value: [Google_Protobuf_EnumValueDescriptorProto] = []
  var reservedRange: [EnumDescriptor.EnumReservedRange] = []
  var reservedName: [String] = []

  func descriptor(named name: String) -> EnumDescriptor {
    var descriptor = EnumDescriptor()
    descriptor.name = name
    descriptor.value = value
    descriptor.reservedRange = reservedRange
    descriptor.reservedName = reservedName
    return descriptor
  }
}
