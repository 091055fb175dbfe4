/// Why a registry gave no schema.
struct RegistryFailure: Error, Equatable, CustomStringConvertible {
  enum Scope {
    /// Nothing can be fetched.
    case registry
    /// The login lacks a right, perhaps for one subject only.
    case rights
    /// One schema is missing or invalid.
    case schema
  }

  let scope: Scope
  /// A few words to show beside each record.
  let reason: String
  /// The whole message, with the remedy.
  let description: String
}

extension RegistryFailure {
  static let notFound = RegistryFailure(schema: "not found in the registry")

  init(schema reason: String) { self.init(scope: .schema, reason: reason, description: reason) }
}
