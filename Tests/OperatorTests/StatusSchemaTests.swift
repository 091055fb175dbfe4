import KubernetesClient
import Testing

@testable import Operator

@Suite struct StatusSchemaTests {
  /// The API server silently drops a field that the definition lacks.
  @Test("each status has the keys and types of its resource definition")
  func definitions() throws {
    let statuses: [(ResourceType, any Shaped.Type)] = [
      (.progLog, LogStatus.self), (.progLogTopic, TopicStatus.self), (.progLogUser, UserStatus.self),
      (.progLogQueue, QueueStatus.self), (.progLogMirror, MirrorStatus.self),
    ]
    for (type, status) in statuses {
      let definition = try CustomResourceDefinitionTests.document("crd/\(type.plural).proglog.io.yaml")
      let version = try #require(definition[path: "spec", "versions"]?.array?.first)
      let schema = try #require(version[path: "schema", "openAPIV3Schema", "properties", "status"])
      #expect(status.shape == shape(defined: schema), "\(type.kind)")
    }
  }

  private func shape(defined schema: JSONValue) -> JSONValue {
    if let items = schema["items"] { return [shape(defined: items)] }
    if let properties = schema["properties"]?.object { return .object(properties.mapValues(shape(defined:))) }
    return schema["type"] ?? .null
  }

  @Test("malformed fields read as absent, and unknown ones are kept")
  func tolerance() {
    var stored: JSONValue = [
      "clusterID": 7, "tlsMode": "Other", "heldUntil": "soon", "recovery": "x", "conditions": [1, ["type": "Other"]],
      "members": [3, ["name": "log-0", "role": "witness"]], "archive": ["later": true], "later": ["a": 1],
    ]
    var status = LogStatus(of: KubernetesObject(["status": stored]))
    #expect(status.clusterID == nil)
    #expect(status.tlsMode == nil)
    #expect(status.heldUntil == nil)
    #expect(status.recovery == nil)
    #expect(status.ready == nil)
    #expect(status.members?.map { $0.name } == ["log-0"])
    status.archive?.problem = "denied"
    stored["archive"]?["problem"] = "denied"
    #expect(status.json == stored)
    #expect(LogStatus(of: KubernetesObject(["status": "x"])) == LogStatus())
  }
}

/// A type that is not stored as a string. Its shape is its JSON, with the names of types in place of values.
private protocol Shaped {
  static var shape: JSONValue { get }
}

private func shapeOf(_ type: Any.Type) -> JSONValue { (type as? any Shaped.Type)?.shape ?? "string" }

extension Int64: Shaped {
  fileprivate static var shape: JSONValue { "integer" }
}

extension JSONValue: Shaped {
  fileprivate static var shape: JSONValue { "object" }
}

extension Bool: Shaped {
  fileprivate static var shape: JSONValue { "boolean" }
}

extension Array: Shaped {
  fileprivate static var shape: JSONValue { [shapeOf(Element.self)] }
}

extension StatusObject: Shaped {
  fileprivate static var shape: JSONValue {
    let fields = Mirror(reflecting: Schema()).children.compactMap { ($0.value as? any ShapedField)?.entry }
    return .object(Dictionary(uniqueKeysWithValues: fields))
  }
}

private protocol ShapedField {
  var entry: (String, JSONValue) { get }
}

extension StatusField: ShapedField {
  fileprivate var entry: (String, JSONValue) { (key, shapeOf(Value.self)) }
}
