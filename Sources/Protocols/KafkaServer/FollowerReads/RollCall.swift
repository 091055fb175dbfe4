import KafkaProtocol
import NIOCore

/// The question of a busy leader to a follower: how many connections of these clients are reading from it?
///
/// It travels as a ``ForwardedRequest``.
struct RollCall: Fields, Hashable {
  /// Kafka's own API keys are not negative.
  static let api: Int32 = -1

  var clients: [Text] = []
  /// The follower sends these clients to the leader.
  var recalled: [Text] = []
  /// A connection that is slower does not count.
  var leastBytesPerSecond: Int64 = 0
  /// See ``LeaderLoad/wasCrowded(at:)``.
  var isLeaderCrowded = false

  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&clients)
    try coder.code(&recalled)
    try coder.code(&leastBytesPerSecond)
    try coder.code(&isLeaderCrowded)
  }

  struct Response: Fields, Hashable {
    /// They are in the order of the clients.
    var connections: [Number<Int32>] = []
    /// The follower has answered with so many bytes since the last roll call.
    var servedBytes: Int32 = 0
    var bytesInFlight: Int32 = 0
    /// These clients of Java have done so since the last roll call: see ``Rehearsal``.
    var askedForMetadata: [Text] = []

    mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&connections)
      try coder.code(&servedBytes)
      try coder.code(&bytesInFlight)
      try coder.code(&askedForMetadata)
    }
  }

  static func encode(_ message: some Fields) -> ByteBuffer {
    var message = message
    var writer = FieldWriter(version: 0, isFlexible: true)
    do throws(MalformedFields) { try writer.code(&message) } catch {
      preconditionFailure("a roll call is within every limit: \(error)")
    }
    return writer.finish().joined()
  }

  static func decode<Message: Fields>(_ bytes: ByteBuffer) throws(MalformedFields) -> Message {
    var message = Message()
    var reader = FieldReader(bytes, version: 0, isFlexible: true)
    try reader.code(&message)
    return message
  }
}
