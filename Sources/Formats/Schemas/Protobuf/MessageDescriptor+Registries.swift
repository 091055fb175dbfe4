import SwiftProtobuf

extension MessageDescriptor {
  /// Reads maps in a registry's text as its other clients do, which is not quite as protoc would.
  mutating func adjustMapsOfRegistry() {
    var nested = nestedInOrderOfFrames
    // Karapace turns a registered descriptor into text without the option `map_entry`. Only protoc's names tell a map then.
    var entryNames: Set<String> = []
    for field in field where field.label == .repeated && field.typeName.hasPrefix(".") {
      let entryName = Self.entryName(ofMap: field.name)
      if field.typeName.hasSuffix(".\(entryName)") { entryNames.insert(entryName) }
    }
    for index in nested.indices {
      if entryNames.contains(nested[index].name), nested[index].hasFieldsOfEntry {
        nested[index].options.mapEntry = true
      }
      nested[index].adjustMapsOfRegistry()
    }
    nestedType = nested
  }

  /// The nested messages of every level are in the order of frames.
  var inOrderOfFrames: MessageDescriptor {
    var message = self
    message.nestedType = nestedInOrderOfFrames.map(\.inOrderOfFrames)
    return message
  }

  /// The indexes in a frame count only the messages that the text spells out.
  var nestedInOrderOfFrames: [MessageDescriptor] {
    nestedType.filter { !$0.isImpliedByMap } + nestedType.filter(\.isImpliedByMap)
  }

  static func entryName(ofMap name: String) -> String { "_\(name)Entry".camelCased }

  /// The parser gives a label to each field that is written, and none to those that it makes for `map<,>`.
  private var isImpliedByMap: Bool { options.mapEntry && !field.contains(where: \.hasLabel) }

  var hasFieldsOfEntry: Bool {
    field.map(\.name) == ["key", "value"] && field.map(\.number) == [1, 2] && !field[0].hasTypeName
      && field.allSatisfy { $0.label == .optional && !$0.hasOneofIndex }
  }
}
