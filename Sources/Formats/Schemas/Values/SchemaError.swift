/// Why a schema, a record or a registry cannot be used.
package struct SchemaError: Error, Equatable, CustomStringConvertible {
  /// Schemas and records can hold names of any length; a message stays readable.
  private static let maximumCharacters = 600
  private static let maximumPathSteps = 12

  private let problem: String
  /// The way to the field, from the inside out.
  private var path: [String] = []

  init(_ problem: String) { self.problem = problem }

  init(expected: String, found: ExactJSON) {
    switch found {
    case .object: problem = "expected \(expected), found an object"
    case .array: problem = "expected \(expected), found an array"
    default: problem = "expected \(expected), found \(found.text.prefix(60))"
    }
  }

  init(unknownField name: String, among names: [String]) {
    problem =
      "the schema has no field '\(name.prefix(60))'; it has \(names.isEmpty ? "none" : names.joined(separator: ", "))"
  }

  /// One line without control characters, whatever the schema or the registry said.
  package var description: String {
    let place = path.reversed().prefix(Self.maximumPathSteps).joined().trimmingPrefix(".")
    let text = path.isEmpty ? problem : "\(place)\(path.count > Self.maximumPathSteps ? "..." : ""): \(problem)"
    let scalars = text.unicodeScalars.prefix(Self.maximumCharacters)
    return String(String.UnicodeScalarView(scalars.map { $0.properties.generalCategory == .control ? " " : $0 }))
  }
}

/// Adds a step such as `.name` or `[2]` to the path of an error.
func within<Value>(_ step: @autoclosure () -> String, _ body: () throws -> Value) throws -> Value {
  do { return try body() } catch let error as SchemaError { throw error.adding(step()) }
}

extension SchemaError {
  func adding(_ step: String) -> SchemaError {
    var error = self
    error.path.append(String(step.unicodeScalars.prefix(60)))
    return error
  }
}
