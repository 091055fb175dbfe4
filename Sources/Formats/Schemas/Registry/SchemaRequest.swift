import Basics

/// Asks a registry for the schema of a record.
struct SchemaRequest: Hashable {
  /// Requests of one origin share an allowance of failures, so that keys cannot use up that of values.
  struct Origin: Hashable {
    /// A registry with contexts has the same ID in each of them, and finds the context by the subject.
    var subject: String?
    /// Most numbers of Kafka's `LongSerializer` look like a frame.
    var mayBeNumber = false
  }

  let identifier: SchemaIdentifier
  var origin = Origin()

  var path: String {
    guard case .id = identifier else { return "/schemas/guids/\(identifier)" }
    return "/schemas/ids/\(identifier)" + (origin.subject.map { "?subject=\($0.percentEncoded)" } ?? "")
  }

  /// Requests with the same key have the same answer.
  var key: SchemaRequest { SchemaRequest(identifier: identifier, origin: Origin(subject: origin.subject)) }
}
