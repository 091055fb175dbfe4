/// The settings of a subject, or of the registry. Where one is nil, the registry's or the default applies.
package struct SchemaSettings: Hashable, Sendable {
  package enum Level: UInt8, CaseIterable, Sendable {
    case unchecked = 1
    case backward, backwardTransitive, forward, forwardTransitive, full, fullTransitive
  }

  package enum Mode: UInt8, CaseIterable, Sendable {
    case readWrite = 1
    case readOnly, importing
  }

  package var level: Level?
  package var mode: Mode?
  package var normalizes: Bool?

  package init() {}
}

/// The history of one name, such as `orders-value`.
package struct SchemaSubject: Hashable, Sendable {
  package struct Version: Hashable, Sendable {
    package let number: UInt32
    package let id: SchemaID
    /// The team whose share of the table it uses.
    let team: String
    /// Confluent's soft deletion: the version is not listed, but its ID is served.
    package internal(set) var isHidden = false
  }

  /// They ascend.
  package internal(set) var versions: [Version] = []
  package internal(set) var settings = SchemaSettings()
  /// The team that has last changed the settings.
  var team = ""

  func index(of number: UInt32) -> Int? {
    let index = versions.sortedIndex { $0.number < number }
    return versions[index...].first?.number == number ? index : nil
  }

  package subscript(number: UInt32) -> Version? { index(of: number).map { versions[$0] } }
}
