import Schemas

/// An object of JSON in a request. Clients send null or an empty value for what they leave out.
struct RequestBody {
  private let json: ExactJSON

  init(parsing bytes: [UInt8]) throws {
    let parsed: ExactJSON
    do { parsed = try ExactJSON(parsing: bytes) } catch {
      throw RegistryRefusal(bytes.isEmpty ? .unprocessable : .malformed, "Invalid body:  \(error)")
    }
    try self.init(parsed)
  }

  private init(_ json: ExactJSON) throws {
    guard case .object = json else { throw RegistryRefusal(.unprocessable, "Expected an object of JSON") }
    self.json = json
  }

  func text(_ name: String) throws -> String? {
    try field(name, "a string") { if case .string(let text) = $0 { text } else { nil } }
      .flatMap { $0.isEmpty ? nil : $0 }
  }
  func flag(_ name: String) throws -> Bool? {
    try field(name, "true or false") { if case .bool(let flag) = $0 { flag } else { nil } }
  }
  func integer(_ name: String) throws -> Int64? {
    try field(name, "a whole number") { if case .number(let text) = $0 { Int64(text) } else { nil } }
  }

  func objects(_ name: String) throws -> [RequestBody] {
    try field(name, "a list") { if case .array(let list) = $0 { list } else { nil } }?.map(RequestBody.init) ?? []
  }

  /// A rule that was dropped in silence could leave a field unencrypted.
  func refuse(_ names: String...) throws {
    guard let name = names.first(where: { json[$0]?.isUnset == false }) else { return }
    throw RegistryRefusal(unsupported: name)
  }

  func has(_ name: String) -> Bool { json[name].map { $0 != .null } ?? false }

  private func field<Value>(_ name: String, _ form: String, _ read: (ExactJSON) -> Value?) throws -> Value? {
    guard let given = json[name], given != .null else { return nil }
    guard let value = read(given) else { throw RegistryRefusal(.unprocessable, "'\(name)' is not \(form)") }
    return value
  }
}
