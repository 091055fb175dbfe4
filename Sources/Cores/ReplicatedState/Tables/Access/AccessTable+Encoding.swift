import LogFormat
package import NIOCore

/// A table is encoded as the list of the changes that build it. Equal values have equal bytes.
extension AccessTable {
  private static let headerBytes = 4
  package static let maximumEncodedBytes = headerBytes + maximumBytes

  package func encode(into buffer: inout ByteBuffer) { buffer.writeList(contents) { $1.encode(into: &$0) } }

  package init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    self.init()
    for _ in try buffer.readCount() {
      let (change, before) = (try AccessChange(from: &buffer), byteCount)
      guard apply(change) else { throw .invalid("the access table has more than \(Self.maximumBytes) bytes") }
      guard !change.isRemoval, byteCount == before + change.encodedBytes else {
        throw .invalid("the access table has a removal, or an item twice")
      }
    }
  }
}

extension AccessChanges {
  private static let version: UInt8 = 1

  /// The version, the number of changes, and the changes.
  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeInteger(Self.version)
    buffer.writeList(changes) { $1.encode(into: &$0) }
    return buffer
  }

  package init(decoding source: ByteBuffer) throws(TopicFormatError) {
    var buffer = source
    let version: UInt8 = try buffer.readNumber()
    guard version == Self.version else { throw .unknownVersion(version) }
    changes = []
    for _ in try buffer.readCount() { changes.append(try AccessChange(from: &buffer)) }
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }
}

extension AccessChange {
  private enum Kind: UInt8 {
    case addACL = 1
    case removeACL, setCredential, removeCredential, setQuota, removeQuota
  }

  var encodedBytes: Int {
    switch self {
    case .addACL(let acl), .removeACL(let acl):
      1 + 4 + 3 * 2 + acl.name.byteCount + acl.principal.byteCount + acl.host.byteCount
    case .credential(let user, let mechanism, let credential):
      1 + 2 + user.byteCount + 1 + (credential.map { 4 + 1 + $0.salt.count + 2 * mechanism.keyBytes } ?? 0)
    case .quota(let entity, _, let value):
      [entity.user, entity.clientID, entity.ip].reduce(1 + 3 + 1 + (value == nil ? 0 : 8)) {
        if case .named(let name) = $1 { $0 + 2 + name.byteCount } else { $0 }
      }
    }
  }

  /// - Precondition: it has no ``problem``.
  fileprivate func encode(into buffer: inout ByteBuffer) {
    switch self {
    case .addACL(let acl), .removeACL(let acl):
      buffer.writeInteger((isRemoval ? Kind.removeACL : .addACL).rawValue)
      buffer.writeMultipleIntegers(
        acl.resourceType.rawValue, acl.patternType.rawValue, acl.operation.rawValue, acl.permission.rawValue)
      for text in [acl.name, acl.principal, acl.host] { buffer.writeText(text.text) }
    case .credential(let user, let mechanism, let credential):
      buffer.writeInteger((isRemoval ? Kind.removeCredential : .setCredential).rawValue)
      buffer.writeText(user.text)
      buffer.writeInteger(mechanism.rawValue)
      guard let credential else { return }
      buffer.writeMultipleIntegers(UInt32(credential.iterations), UInt8(credential.salt.count), endianness: .little)
      buffer.writeBytes(credential.salt + credential.storedKey + credential.serverKey)
    case .quota(let entity, let key, let value):
      buffer.writeInteger((isRemoval ? Kind.removeQuota : .setQuota).rawValue)
      for name in [entity.user, entity.clientID, entity.ip] { buffer.write(name) }
      buffer.writeInteger(key.rawValue)
      if let value { buffer.writeInteger(value.bitPattern, endianness: .little) }
    }
  }

  /// Checks only what the table relies on, so that a later release may accept more than ``problem`` does today.
  fileprivate init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    let number: UInt8 = try buffer.readNumber()
    guard let kind = Kind(rawValue: number) else { throw .unknownChange(kind: number) }
    switch kind {
    case .addACL: self = .addACL(try buffer.readACL())
    case .removeACL: self = .removeACL(try buffer.readACL())
    case .setCredential, .removeCredential:
      let (user, mechanism) = (ExactText(try buffer.readText()), try buffer.readCase(of: ScramMechanism.self))
      self = .credential(user: user, mechanism, kind == .setCredential ? try buffer.readCredential(mechanism) : nil)
    case .setQuota, .removeQuota:
      let entity = QuotaEntity(user: try buffer.readName(), clientID: try buffer.readName(), ip: try buffer.readName())
      let key = try buffer.readCase(of: QuotaKey.self)
      let value = kind == .setQuota ? Double(bitPattern: try buffer.readNumber()) : nil
      if let value, !(value.isFinite && value > 0) { throw .invalid("a quota is \(value)") }
      self = .quota(entity, key, value)
    }
  }
}

extension ByteBuffer {
  fileprivate mutating func readCase<Value: RawRepresentable>(of: Value.Type) throws(TopicFormatError) -> Value
  where Value.RawValue: FixedWidthInteger {
    let number: Value.RawValue = try readNumber()
    guard let value = Value(rawValue: number) else { throw .invalid("\(number) is no \(Value.self) of access changes") }
    return value
  }

  fileprivate mutating func readACL() throws(TopicFormatError) -> ACL {
    let (type, pattern) = (try readCase(of: ACL.ResourceType.self), try readCase(of: ACL.PatternType.self))
    let (operation, permission) = (try readCase(of: ACL.Operation.self), try readCase(of: ACL.Permission.self))
    let (name, principal, host) = (try readText(), try readText(), try readText())
    return ACL(permission, principal: principal, host: host, operation, on: type, name, pattern)
  }

  fileprivate mutating func readCredential(_ mechanism: ScramMechanism) throws(TopicFormatError) -> ScramCredential {
    let (iterations, saltBytes): (UInt32, UInt8) = (try readNumber(), try readNumber())
    guard let salt = readBytes(length: Int(saltBytes)), let stored = readBytes(length: mechanism.keyBytes),
      let server = readBytes(length: mechanism.keyBytes)
    else { throw .incomplete }
    return ScramCredential(salt: salt, iterations: Int(iterations), storedKey: stored, serverKey: server)
  }

  fileprivate mutating func write(_ name: QuotaEntity.Name) {
    switch name {
    case .absent: writeInteger(UInt8(0))
    case .byDefault: writeInteger(UInt8(1))
    case .named(let name):
      writeInteger(UInt8(2))
      writeText(name.text)
    }
  }

  fileprivate mutating func readName() throws(TopicFormatError) -> QuotaEntity.Name {
    switch try readNumber() as UInt8 {
    case 0: .absent
    case 1: .byDefault
    case 2: .named(ExactText(try readText()))
    case let form: throw .invalid("\(form) is no form of a quota's entity")
    }
  }
}
