import KubernetesClient

/// A typed view of a status, or of an object within one. `Schema` declares each field once.
///
/// Other releases of the operator and people write statuses too. So a malformed field reads as nil, and fields that are
/// not assigned stay as they are, including unknown ones. Assigning nil removes a field.
@dynamicMemberLookup
struct StatusObject<Schema: StatusSchema>: Sendable, Hashable {
  private(set) var json: JSONValue = [:]

  init() {}

  /// Reads the status of a resource.
  init(of resource: KubernetesObject) { self = Self(json: resource.status) ?? Self() }

  subscript<Value>(dynamicMember field: KeyPath<Schema, StatusField<Value>>) -> Value? {
    get { json[Schema()[keyPath: field].key].flatMap(Value.init(json:)) }
    set { json[Schema()[keyPath: field].key] = newValue?.json }
  }

  /// Kubernetes 1.20 turns a map that has lost all its applied fields into `null`, which the definition refuses.
  var nonEmpty: Self? { json == [:] ? nil : self }
}

/// A structure whose properties are all of type ``StatusField``.
protocol StatusSchema: Sendable {
  init()
}

/// The key and the type of a field.
struct StatusField<Value: StatusValue>: Sendable {
  let key: String

  init(_ key: String) { self.key = key }
}

/// A type that a field of a status can have.
protocol StatusValue {
  /// Returns nil if the value is malformed.
  init?(json: JSONValue)
  var json: JSONValue { get }
}

extension StatusObject: StatusValue {
  init?(json: JSONValue) {
    guard json.object != nil else { return nil }
    self.json = json
  }
}

/// An object whose fields have no schema.
extension JSONValue: StatusValue {
  init?(json: JSONValue) {
    guard json.object != nil else { return nil }
    self = json
  }

  var json: JSONValue { self }
}

extension String: StatusValue {
  init?(json: JSONValue) {
    guard let value = json.string else { return nil }
    self = value
  }

  var json: JSONValue { .string(self) }
}

extension Int64: StatusValue {
  init?(json: JSONValue) {
    guard let value = json.integer else { return nil }
    self = value
  }

  var json: JSONValue { .integer(self) }
}

extension Bool: StatusValue {
  init?(json: JSONValue) {
    guard let value = json.bool else { return nil }
    self = value
  }

  var json: JSONValue { .bool(self) }
}

extension Array: StatusValue where Element: StatusValue {
  /// Skips malformed elements.
  init?(json: JSONValue) {
    guard let elements = json.array else { return nil }
    self = elements.compactMap(Element.init(json:))
  }

  var json: JSONValue { .array(map(\.json)) }
}

extension StatusValue where Self: RawRepresentable<String> {
  init?(json: JSONValue) {
    guard let text = json.string else { return nil }
    self.init(rawValue: text)
  }

  var json: JSONValue { .string(rawValue) }
}

/// A time, which is stored as RFC 3339.
struct StatusTime: Hashable {
  /// Seconds since 1970.
  var seconds: Int64
}

extension StatusTime: StatusValue {
  init?(json: JSONValue) {
    guard let seconds = json.string.flatMap(OperatorClock.seconds(of:)) else { return nil }
    self.seconds = seconds
  }

  var json: JSONValue { .string(OperatorClock { [seconds] in seconds }.text()) }
}
