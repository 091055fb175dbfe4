import NIOCore

extension SchemaChange {
  private enum Code: UInt8 {
    case define = 1
    case add, hide, purge, configure, skipIDs
  }

  func encode(into buffer: inout ByteBuffer) {
    func write(_ code: Code, _ name: ExactText, _ numbers: [UInt32]) {
      buffer.writeInteger(code.rawValue)
      buffer.writeText(name.text)
      buffer.writeList(numbers) { $0.writeInteger($1, endianness: .little) }
    }
    switch self {
    case .define(let id, let definition):
      buffer.writeMultipleIntegers(Code.define.rawValue, id.rawValue, endianness: .little)
      buffer.writeInteger(definition.guid.rawValue, endianness: .little)
      buffer.writeInteger(definition.format.rawValue)
      buffer.writeBytes32(ByteBuffer(string: definition.text.text))
      buffer.writeList(definition.references) { buffer, reference in
        buffer.writeText(reference.name)
        buffer.writeVersion(reference.target)
      }
    case .add(let version, let id, let team):
      buffer.writeInteger(Code.add.rawValue)
      buffer.writeVersion(version)
      buffer.writeInteger(id.rawValue, endianness: .little)
      buffer.writeText(team)
    case .hide(let name, let numbers): write(.hide, name, numbers)
    case .purge(let name, let numbers): write(.purge, name, numbers)
    case .configure(let name, let settings, let team):
      buffer.writeInteger(Code.configure.rawValue)
      buffer.writeText(name.text)
      buffer.writeBytes([
        settings.level?.rawValue ?? 0, settings.mode?.rawValue ?? 0, settings.normalizes.map { $0 ? 2 : 1 } ?? 0,
      ])
      buffer.writeText(team)
    case .skipIDs(let first): buffer.writeMultipleIntegers(Code.skipIDs.rawValue, first, endianness: .little)
    }
  }

  init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    let code: UInt8 = try buffer.readNumber()
    switch Code(rawValue: code) {
    case nil: throw .unknownChange(kind: code)
    case .define: self = .define(try buffer.readID(), try buffer.readDefinition())
    case .add: self = .add(try buffer.readVersion(), try buffer.readID(), team: try buffer.readText())
    case .hide: self = .hide(ExactText(try buffer.readText()), try buffer.readVersionNumbers())
    case .purge: self = .purge(ExactText(try buffer.readText()), try buffer.readVersionNumbers())
    case .configure:
      let name = ExactText(try buffer.readText())
      var settings = SchemaSettings()
      settings.level = try buffer.readChoice(SchemaSettings.Level.init)
      settings.mode = try buffer.readChoice(SchemaSettings.Mode.init)
      settings.normalizes = try buffer.readChoice { $0 <= 2 ? $0 == 2 : nil }
      self = .configure(name, settings, team: try buffer.readText())
    case .skipIDs: self = .skipIDs(before: try buffer.readNumber())
    }
  }
}

extension ByteBuffer {
  fileprivate mutating func writeVersion(_ version: SubjectVersion) {
    writeText(version.subject.text)
    writeInteger(version.number, endianness: .little)
  }

  fileprivate mutating func readVersion() throws(TopicFormatError) -> SubjectVersion {
    SubjectVersion(ExactText(try readText()), try readNumber())
  }

  fileprivate mutating func readVersionNumbers() throws(TopicFormatError) -> [UInt32] {
    var numbers: [UInt32] = []
    for _ in try readCount() { numbers.append(try readNumber()) }
    return numbers
  }

  fileprivate mutating func readID() throws(TopicFormatError) -> SchemaID {
    guard let id = SchemaID(try readNumber() as UInt32) else { throw .invalid("a schema's ID is out of range") }
    return id
  }

  /// Returns nil for 0.
  fileprivate mutating func readChoice<Choice>(_ make: (UInt8) -> Choice?) throws(TopicFormatError) -> Choice? {
    let code: UInt8 = try readNumber()
    if code == 0 { return nil }
    guard let choice = make(code) else { throw .invalid("a schema's format or setting is \(code)") }
    return choice
  }

  fileprivate mutating func readDefinition() throws(TopicFormatError) -> SchemaDefinition {
    let guid = SchemaGUID(rawValue: try readNumber())
    guard let format = try readChoice(SchemaDefinition.Format.init),
      let text = String(validating: try readBytes32().readableBytesView, as: UTF8.self)
    else { throw .invalid("a schema has no format, or is not UTF-8") }
    var references: [SchemaDefinition.Reference] = []
    for _ in try readCount() { references.append(.init(name: try readText(), target: try readVersion())) }
    return SchemaDefinition(guid: guid, format: format, text: ExactText(text), references: references)
  }
}
